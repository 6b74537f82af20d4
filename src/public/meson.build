# xxHash is compiled in from its header (routing.cpp); nothing of it is linked.
norikv_public = static_library('norikv_public',
  files('cluster.cpp', 'error.cpp', 'observer.cpp', 'print.cpp', 'print_options.cpp', 'routing.cpp', 'version.cpp'),
  include_directories: [public_include, source_include], pic: true,
  cpp_args: [layer_args, '-DNORIKV_PROJECT_VERSION="@0@"'.format(meson.project_version())],
  dependencies: [xxhash_dep.partial_dependency(compile_args: true, includes: true), norikv_util_dep], override_options: layer_options)
norikv_public_dep = declare_dependency(link_with: norikv_public, dependencies: [norikv_util_dep])
