if for_windows
  platform_sources = files('windows/authorities.cpp', 'windows/files.cpp', 'windows/process.cpp', 'windows/sockets.cpp',
                           'windows/text.cpp', 'windows/thread.cpp')
  platform_deps = [uv_dep, cpp.find_library('ws2_32'), cpp.find_library('crypt32')]
else
  platform_sources = files('posix/authorities.cpp', 'posix/files.cpp', 'posix/process.cpp', 'posix/socket_identity.cpp',
                           'posix/sockets.cpp', 'posix/thread.cpp')
  platform_deps = [threads_dep, dependency('dl')]
endif

norikv_platform = static_library('norikv_platform', files('endpoints.cpp'), platform_sources,
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: platform_deps, override_options: layer_options)
norikv_platform_dep = declare_dependency(link_with: norikv_platform, include_directories: [public_include, source_include],
  dependencies: platform_deps)
