norikv_util = static_library('norikv_util',
  files('address.cpp', 'fork.cpp', 'histogram.cpp', 'random.cpp', 'recycler.cpp', 'text.cpp', 'trace_context.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: [norikv_platform_dep, fmt_dep], override_options: layer_options)
norikv_util_dep = declare_dependency(link_with: norikv_util, include_directories: [public_include, source_include],
  dependencies: [norikv_platform_dep, fmt_dep])
