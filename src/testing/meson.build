norikv_testing = static_library('norikv_testing',
  files('cluster.cpp', 'faults/fault_book.cpp', 'faults/faults.cpp', 'faults/view_faults.cpp', 'loop_runner.cpp',
        'model/append_race.cpp', 'model/cluster_model.cpp', 'model/commit_clock.cpp', 'model/norikv_model.cpp',
        'model/norikv_shard.cpp', 'model/openings.cpp', 'model/refusal.cpp', 'model/replicated_model.cpp',
        'model/replicated_shard.cpp', 'model/shard_store.cpp', 'model/vector_model.cpp', 'model/vector_refusal.cpp',
        'model/vector_store.cpp', 'port.cpp', 'process/server.cpp', 'process/workspace.cpp', 'proxy/proxy.cpp',
        'proxy/proxy_answers.cpp', 'proxy/proxy_flow.cpp', 'proxy/proxy_http2.cpp', 'proxy/proxy_loop.cpp',
        'proxy/relay.cpp', 'server/access.cpp', 'server/engine.cpp', 'server/listener.cpp', 'server/node_server.cpp',
        'server/rpc_server.cpp', 'server/services.cpp', 'server/timer_thread.cpp', 'sockets.cpp'),
  include_directories: [public_include, source_include], cpp_args: [layer_args, foreign_enum_args], pic: true, build_by_default: false,
  dependencies: [norikv_wire_dep, norikv_tls_dep, proto_dep, grpc_dep, uv_dep, threads_dep], override_options: layer_options)
norikv_testing_dep = declare_dependency(link_with: norikv_testing, include_directories: [public_include, source_include],
  dependencies: [norikv_wire_dep, uv_dep, threads_dep])
