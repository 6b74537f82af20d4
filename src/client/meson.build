# The transports compiled in (see connections/transports.cpp).
transport_args = []
transport_deps = []
if grpc_enabled
  transport_args += '-DNORIKV_WITH_GRPC'
  transport_deps += norikv_grpc_dep
endif
if h2_enabled
  transport_args += '-DNORIKV_WITH_H2'
  transport_deps += norikv_h2_dep
endif

norikv_client = static_library('norikv_client',
  files('client_core_bulk.cpp', 'client.cpp', 'client_access.cpp', 'client_core.cpp', 'client_core_control.cpp', 'client_core_operations.cpp',
        'client_core_room.cpp', 'scope.cpp', 'services.cpp', 'thread_check.cpp', 'connections/stream_mover.cpp', 'connections/tls.cpp',
        'connections/tls_files.cpp', 'connections/token_reply.cpp', 'connections/transports.cpp', 'events/events.cpp',
        'events/key_set_watches.cpp', 'events/key_watches.cpp', 'events/observer_link.cpp', 'events/shared_view.cpp', 'events/slot.cpp',
        'events/subject.cpp', 'events/subscriptions.cpp', 'requests/draft.cpp', 'requests/service_validation.cpp', 'requests/validation.cpp'),
  include_directories: [public_include, source_include], cpp_args: [layer_args, transport_args], pic: true,
  dependencies: [norikv_flow_dep, norikv_watch_dep, norikv_loop_dep, norikv_tls_dep, transport_deps],
  override_options: layer_options + ['unity_size=32'])  # The layer has 26 sources; see unity_size in src/meson.build.
norikv_client_dep = declare_dependency(link_with: norikv_client, include_directories: [public_include, source_include],
  dependencies: [norikv_flow_dep, norikv_watch_dep, norikv_loop_dep, transport_deps])
