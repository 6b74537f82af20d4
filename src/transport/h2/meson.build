# Available since nghttp2 1.67. A subproject can't be probed.
has_glitch_limit = (nghttp2_dep.type_name() == 'internal' ? nghttp2_dep.version().version_compare('>=1.67')
  : cpp.has_header_symbol('nghttp2/nghttp2.h', 'nghttp2_option_set_glitch_rate_limit', dependencies: nghttp2_dep))
glitch_limit_args = has_glitch_limit ? ['-DNORIKV_NGHTTP2_GLITCH_LIMIT'] : []

norikv_h2 = static_library('norikv_h2',
  files('connection.cpp', 'dial_plan.cpp', 'exchange.cpp', 'grpc_protocol.cpp', 'h2_transport.cpp', 'inflate.cpp', 'line.cpp', 'lookup.cpp', 'memory.cpp', 'output.cpp', 'pump.cpp', 'security_loader.cpp', 'session.cpp', 'socket.cpp', 'tls.cpp', 'tunnel.cpp'),
  include_directories: [public_include, source_include], cpp_args: [layer_args, glitch_limit_args], pic: true,
  dependencies: [norikv_core_dep, norikv_loop_dep, norikv_tls_dep, norikv_tcp_dep, nghttp2_dep, zlib_dep, uv_dep], override_options: layer_options)
norikv_h2_dep = declare_dependency(link_with: norikv_h2, include_directories: [public_include, source_include],
  dependencies: [norikv_core_dep, norikv_loop_dep, norikv_tls_dep, norikv_tcp_dep, nghttp2_dep, zlib_dep, uv_dep])
