# xxHash is compiled in from its header (routing.cpp); nothing of it is linked.
norikv_util = static_library('norikv_util',
  files('address.cpp', 'cluster.cpp', 'error.cpp', 'fork.cpp', 'histogram.cpp', 'observer.cpp', 'random.cpp',
        'recycler.cpp', 'routing.cpp', 'text.cpp', 'trace_context.cpp', 'version.cpp'),
  include_directories: [public_include, source_include], pic: true,
  cpp_args: [layer_args, '-DNORIKV_PROJECT_VERSION="@0@"'.format(meson.project_version())],
  dependencies: [xxhash_dep.partial_dependency(compile_args: true, includes: true), fmt_dep], override_options: layer_options)
norikv_util_dep = declare_dependency(link_with: norikv_util, include_directories: [public_include, source_include],
  dependencies: [fmt_dep])
