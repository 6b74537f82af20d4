# No socket, no sleep, no real time: src/util, src/public, src/wire and src/core alone, and what of src/transport/h2 is pure.
unit_test_files = files(
  # include/norikv and src/util
  '../util/address_test.cpp',
  '../util/counter_test.cpp',
  '../util/deadlines_test.cpp',
  '../util/given_text_test.cpp',
  '../util/histogram_test.cpp',
  '../util/persistent_vector_test.cpp',
  '../util/random_test.cpp',
  '../util/recycler_test.cpp',
  '../util/text_test.cpp',
  '../util/trace_context_test.cpp',
  '../util/unique_function_test.cpp',
  # src/public
  '../public/cluster_test.cpp',
  '../public/error_test.cpp',
  '../public/routing_test.cpp',
  '../public/version_test.cpp',
  # proto and src/wire
  '../wire/decode_test.cpp',
  '../wire/encode_test.cpp',
  '../wire/view_test.cpp',
  '../wire/vectors_test.cpp',
  # src/core
  '../core/estimates/capacity_test.cpp',
  '../core/estimates/stall_clock_test.cpp',
  '../core/operations/backoff_test.cpp',
  '../core/routing/breaker_test.cpp',
  '../core/routing/calls_test.cpp',
  '../core/cluster/cluster_slices_test.cpp',
  '../core/cluster/cluster_state_test.cpp',
  '../core/confirm/collision_detector_test.cpp',
  '../core/confirm/fate_test.cpp',
  '../core/confirm/shard_offset_test.cpp',
  '../core/confirm/confirmer_test.cpp',
  '../core/operations/consistency_test.cpp',
  '../core/operations/error_report_test.cpp',
  '../core/routing/leader_search_test.cpp',
  '../core/operations/operation_test.cpp',
  '../core/operations/operations_test.cpp',
  '../core/cluster/extra_connections_test.cpp',
  '../core/cluster/members_test.cpp',
  '../core/cluster/readiness_test.cpp',
  '../core/operations/retry_policy_test.cpp',
  '../core/routing/rounds_test.cpp',
  '../core/routing/router_test.cpp',
  '../core/session/scenario_test.cpp',
  '../core/session/shards_test.cpp',
  '../core/shards/shard_knowledge_test.cpp',
  '../core/shards/shard_search_test.cpp',
  '../core/operations/service_status_test.cpp',
  '../core/session/conditional_test.cpp',
  '../core/session/confirm_test.cpp',
  '../core/session/recheck_test.cpp',
  '../core/session/correction_test.cpp',
  '../core/session/replaced_test.cpp',
  '../core/session/separate_stores_test.cpp',
  '../core/session/shared_index_test.cpp',
  '../core/session/skipped_read_test.cpp',
  '../core/session/discovery_test.cpp',
  '../core/session/end_test.cpp',
  '../core/session/events_test.cpp',
  '../core/session/fail_fast_test.cpp',
  '../core/session/health_test.cpp',
  '../core/session/lanes_test.cpp',
  '../core/session/lockout_test.cpp',
  '../core/session/nodes_test.cpp',
  '../core/session/observer_test.cpp',
  '../core/session/lock_test.cpp',
  '../core/session/opening_test.cpp',
  '../core/session/outage_test.cpp',
  '../core/session/outcome_test.cpp',
  '../core/session/present_failure_test.cpp',
  '../core/session/readiness_test.cpp',
  '../core/session/repeat_test.cpp',
  '../core/session/retry_test.cpp',
  '../core/session/routing_test.cpp',
  '../core/session/services_test.cpp',
  '../core/session/tokens_test.cpp',
  '../core/confirm/trust_test.cpp',
  '../core/confirm/measured_offsets_test.cpp',
  '../core/openings/lock_value_test.cpp',
  '../core/openings/opening_lock_test.cpp',
  '../core/openings/shard_opener_test.cpp',
  '../core/operations/status_policy_test.cpp',
  '../core/cluster/streams_test.cpp',
  '../core/timer_queue_test.cpp',
  '../core/token_cache_test.cpp',
  '../core/cluster/topology_test.cpp',
  '../core/cluster/watch_op_test.cpp',
  '../core/writes/achieved_interval_test.cpp',
  '../core/writes/late_timers_test.cpp',
  '../core/writes/write_fsm_test.cpp',
  '../core/writes/write_pipeline_test.cpp',
  '../support/session_script.cpp',
  # src/flow
  '../flow/admission_test.cpp',
  '../flow/back_pressure_test.cpp',
  '../flow/bulk_test.cpp',
  '../flow/combined_errors_test.cpp',
  '../flow/combined_correction_test.cpp',
  '../flow/combined_repetition_test.cpp',
  '../flow/combiner_test.cpp',
  '../flow/disturbance_test.cpp',
  '../flow/scheduler_test.cpp',
  '../flow/unconfirmed_bulk_test.cpp',
  # src/watch
  '../watch/key_set_test.cpp', '../watch/link_test.cpp', '../watch/poller_test.cpp', '../watch/shards_test.cpp',
)

if grpc_enabled
  unit_test_files += files('../wire/protocol_test.cpp')  # needs protobuf's full runtime
endif

# src/transport, as far as it needs no socket
unit_test_files += files('../transport/grpc/grace_queue_test.cpp', '../transport/tcp/resets_test.cpp', '../transport/tcp/silence_test.cpp')
if h2_enabled
  unit_test_files += files('../transport/h2/dial_plan_test.cpp', '../transport/h2/protocol_test.cpp', '../transport/h2/session_test.cpp', '../transport/h2/tunnel_test.cpp')
endif

unit_tests = executable('unit_tests', unit_test_files,
  include_directories: tests_include, build_by_default: false, link_depends: proto_descriptors,
  override_options: test_options,
  dependencies: [test_paths_dep, norikv_flow_dep, norikv_watch_dep, norikv_wire_dep, norikv_util_dep, norikv_tcp_dep, h2_enabled ? [norikv_h2_dep] : [], proto_dep, protobuf_full_dep, catch_dep, threads_dep])
test('unit', unit_tests, args: '~[slow]~[.]', suite: 'library', timeout: 240, priority: 1)

# A program of its own: it replaces the global operator new.
allocation_tests = executable('allocation_tests', files('allocation_test.cpp', '../support/allocations.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_core_dep, norikv_wire_dep, norikv_util_dep, norikv_tcp_dep, catch_dep])
test('allocations', allocation_tests, suite: 'library')
