# gRPC's headers put whatever status code a server sends into an enum.
foreign_enum_args = cpp.get_supported_arguments('-fno-sanitize=enum')

norikv_grpc = static_library('norikv_grpc',
  files('calls.cpp', 'channels.cpp', 'connect_failure.cpp', 'grpc_transport.cpp', 'keeper.cpp', 'retiring.cpp', 'sockets.cpp', 'tls_exit.cpp'),
  include_directories: [public_include, source_include], cpp_args: [layer_args, foreign_enum_args], pic: true,
  dependencies: [norikv_core_dep, norikv_loop_dep, norikv_tls_dep, norikv_tcp_dep, grpc_dep], override_options: layer_options)
norikv_grpc_dep = declare_dependency(link_with: norikv_grpc, include_directories: [public_include, source_include],
  dependencies: [norikv_core_dep, norikv_loop_dep, norikv_tls_dep, norikv_tcp_dep, grpc_dep])
