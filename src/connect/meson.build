norikv_connect = static_library('norikv_connect', files('connect.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: [norikv_client_dep, uv_dep], override_options: layer_options)
norikv_connect_dep = declare_dependency(link_with: norikv_connect, dependencies: norikv_client_dep)
