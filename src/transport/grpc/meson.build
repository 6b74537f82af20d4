# The same limits are in sockets.cpp and texts.cpp.
if grpc_dep.version().version_compare('>=1.87')
  warning(('gRPC @0@ is newer than 1.86, so the client does not watch its sockets: it finds dead connections later and can ' +
    'not reset them. Prefer the transport h2 (docs/reference.md#versions-of-grpc).').format(grpc_dep.version()))
elif grpc_dep.version().version_compare('>=1.56') and grpc_dep.version().version_compare('<1.61')
  warning(('gRPC @0@ does not report the HTTP status of an error page, so a token that a proxy refuses with one is not ' +
    'renewed. Behind a proxy, prefer the transport h2 (docs/reference.md#versions-of-grpc).').format(grpc_dep.version()))
endif

norikv_grpc = static_library('norikv_grpc',
  files('call_batch.cpp', 'calls.cpp', 'channels.cpp', 'connect_failure.cpp', 'grpc_transport.cpp', 'keeper.cpp',
        'kept_calls.cpp', 'retiring.cpp', 'sockets.cpp', 'texts.cpp', 'tls_exit.cpp'),
  include_directories: [public_include, source_include], cpp_args: [layer_args, foreign_enum_args], pic: true,
  dependencies: [norikv_core_dep, norikv_loop_dep, norikv_tls_dep, norikv_tcp_dep, grpc_dep], override_options: layer_options)
norikv_grpc_dep = declare_dependency(link_with: norikv_grpc, include_directories: [public_include, source_include],
  dependencies: [norikv_core_dep, norikv_loop_dep, norikv_tls_dep, norikv_tcp_dep, grpc_dep])
