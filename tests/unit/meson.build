# No socket, no sleep, no real time: src/util, src/wire and src/core alone, and what of src/transport/h2 is pure.
unit_test_files = files(
  # include/norikv and src/util
  'address_test.cpp',
  'cluster_test.cpp',
  'counter_test.cpp',
  'deadlines_test.cpp',
  'error_test.cpp',
  'given_text_test.cpp',
  'histogram_test.cpp',
  'persistent_vector_test.cpp',
  'random_test.cpp',
  'recycler_test.cpp',
  'routing_test.cpp',
  'text_test.cpp',
  'trace_context_test.cpp',
  'unique_function_test.cpp',
  'version_test.cpp',
  # proto and src/wire
  'protocol_test.cpp',
  'wire_decode_test.cpp',
  'wire_encode_test.cpp',
  'wire_view_test.cpp',
  'wire_vectors_test.cpp',
  # src/core
  'core_admission_test.cpp',
  'core_backoff_test.cpp',
  'core_breaker_test.cpp',
  'core_calls_test.cpp',
  'core_cluster_slices_test.cpp',
  'core_cluster_state_test.cpp',
  'core_collision_detector_test.cpp',
  'core_confirmation_test.cpp',
  'core_confirmer_test.cpp',
  'core_consistency_test.cpp',
  'core_leader_search_test.cpp',
  'core_operation_test.cpp',
  'core_operations_test.cpp',
  'core_random_test.cpp',
  'core_readiness_test.cpp',
  'core_retry_policy_test.cpp',
  'core_rounds_test.cpp',
  'core_router_test.cpp',
  'core_scenario_test.cpp',
  'core_service_status_test.cpp',
  'core_session_conditional_test.cpp',
  'core_session_confirm_test.cpp',
  'core_session_discovery_test.cpp',
  'core_session_end_test.cpp',
  'core_session_events_test.cpp',
  'core_session_lanes_test.cpp',
  'core_session_nodes_test.cpp',
  'core_session_observer_test.cpp',
  'core_session_opening_test.cpp',
  'core_session_outage_test.cpp',
  'core_session_outcome_test.cpp',
  'core_session_repeat_test.cpp',
  'core_session_retry_test.cpp',
  'core_session_routing_test.cpp',
  'core_session_services_test.cpp',
  'core_session_tokens_test.cpp',
  'core_status_policy_test.cpp',
  'core_streams_test.cpp',
  'core_timer_queue_test.cpp',
  'core_token_cache_test.cpp',
  'core_topology_test.cpp',
  'core_watch_op_test.cpp',
  'core_write_fsm_test.cpp',
  'core_write_pipeline_test.cpp',
  '../support/session_script.cpp',
)

# src/transport, as far as it needs no socket
unit_test_files += files('tcp_silence_test.cpp')
if h2_enabled
  unit_test_files += files('h2_dial_plan_test.cpp', 'h2_protocol_test.cpp', 'h2_session_test.cpp', 'h2_tunnel_test.cpp')
endif

unit_tests = executable('unit_tests', unit_test_files,
  include_directories: tests_include, build_by_default: false, link_depends: proto_descriptors,
  override_options: test_options,
  dependencies: [test_paths_dep, norikv_core_dep, norikv_wire_dep, norikv_util_dep, norikv_tcp_dep, h2_enabled ? [norikv_h2_dep] : [], proto_dep, protobuf_full_dep, catch_dep, threads_dep])
test('unit', nice, args: [unit_tests, '~[slow]~[.]'], timeout: 240, priority: 1)
test('unit at length', nice, args: [unit_tests, '[slow]'], timeout: 240, suite: 'long')

# A program of its own: it replaces the global operator new.
allocation_tests = executable('allocation_tests', files('allocation_test.cpp', '../support/allocations.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_core_dep, norikv_wire_dep, norikv_util_dep, catch_dep])
test('allocations', allocation_tests)
