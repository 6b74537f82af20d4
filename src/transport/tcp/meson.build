norikv_tcp = static_library('norikv_tcp', files('proxy.cpp', 'resets.cpp', 'silence.cpp', 'traffic.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true, dependencies: norikv_util_dep, override_options: layer_options)
norikv_tcp_dep = declare_dependency(link_with: norikv_tcp, include_directories: [public_include, source_include],
  dependencies: norikv_util_dep)
