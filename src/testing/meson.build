norikv_testing = static_library('norikv_testing',
  files('access.cpp', 'append_race.cpp', 'cluster.cpp', 'cluster_model.cpp', 'commit_clock.cpp', 'engine.cpp', 'fault_book.cpp',
        'openings.cpp', 'proxy_answers.cpp',
        'faults.cpp', 'listener.cpp', 'loop_runner.cpp', 'node_server.cpp', 'norikv_model.cpp',
        'norikv_shard.cpp', 'port.cpp', 'proxy.cpp', 'proxy_flow.cpp', 'proxy_http2.cpp', 'proxy_loop.cpp', 'refusal.cpp',
        'relay.cpp', 'replicated_model.cpp', 'replicated_shard.cpp', 'rpc_server.cpp', 'server.cpp', 'services.cpp',
        'shard_store.cpp', 'sockets.cpp', 'timer_thread.cpp', 'vector_model.cpp', 'vector_refusal.cpp',
        'vector_store.cpp', 'view_faults.cpp', 'workspace.cpp'),
  include_directories: [public_include, source_include], cpp_args: [layer_args, foreign_enum_args], pic: true, build_by_default: false,
  dependencies: [norikv_wire_dep, norikv_tls_dep, proto_dep, grpc_dep, uv_dep, threads_dep])
norikv_testing_dep = declare_dependency(link_with: norikv_testing, include_directories: [public_include, source_include],
  dependencies: [norikv_wire_dep, uv_dep, threads_dep])
