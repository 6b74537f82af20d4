norikv_wire = static_library('norikv_wire', files('timeout.cpp', 'vectors.cpp', 'view.cpp', 'wire.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: [norikv_public_dep, proto_dep], override_options: layer_options)
norikv_wire_dep = declare_dependency(link_with: norikv_wire, include_directories: [public_include, source_include],
  dependencies: [norikv_public_dep])
