# A library of its own, so that no unit of compilation mixes these checks with code that knows the client's state.
guarantees = static_library('guarantees', 'guarantees/combined_writes.cpp', 'guarantees/concurrent_writes.cpp', 'guarantees/corrections.cpp',
  'guarantees/effects.cpp', 'guarantees/fail_fast.cpp', 'guarantees/failed_writes.cpp',
  'guarantees/flow_guarantees.cpp', 'guarantees/guarantees.cpp', 'guarantees/history.cpp', 'guarantees/limits.cpp',
  'guarantees/linearizability.cpp', 'guarantees/results.cpp', 'guarantees/shard_number.cpp',
  'guarantees/shared_guarantees.cpp', 'guarantees/stored_writes.cpp', 'guarantees/timeouts.cpp',
  'guarantees/topology_events.cpp', 'guarantees/warnings.cpp', include_directories: tests_include,
  build_by_default: false,
  cpp_args: ['-include', meson.current_source_dir() / 'guarantees/no_client_state.hpp'],
  override_options: target_options + ['optimization=g', 'unity_size=36'],
  dependencies: [norikv_flow_dep, norikv_testing_dep, proto_dep, fmt_dep])

# The whole session on a virtual network and clock.
simulation = static_library('simulation', 'authority.cpp', 'chaos.cpp', 'codec.cpp', 'host.cpp', 'host_flow.cpp',
  'host_users.cpp', 'meaning.cpp', 'mutations.cpp', 'network.cpp', 'scenario.cpp', 'servers.cpp', 'users.cpp',
  'world.cpp', 'policy/cluster_view.cpp', 'policy/errors.cpp', 'policy/openings.cpp', 'policy/policy.cpp', 'policy/queues.cpp',
  'policy/retries.cpp', 'policy/routing.cpp', 'policy/tokens.cpp', url_parser_sources,
  include_directories: tests_include, build_by_default: false,
  override_options: target_options + ['optimization=g', 'unity_size=36'],
  dependencies: [norikv_flow_dep, norikv_testing_dep, proto_dep, fmt_dep])

# The flow scenario and the service scenario.
flow_simulation = static_library('flow_simulation', 'flow/host.cpp', 'flow/mutations.cpp', 'flow/scenario.cpp',
  'flow/users.cpp', 'flow/world.cpp', 'service/properties.cpp', 'service/service.cpp', 'service/world.cpp',
  include_directories: tests_include, build_by_default: false,
  override_options: target_options + ['optimization=g', 'unity_size=36'],
  dependencies: [norikv_flow_dep, norikv_testing_dep, proto_dep, fmt_dep])

# The shared scenario.
shared_simulation = static_library('shared_simulation', 'shared/deployment.cpp', 'shared/crowd.cpp',
  'shared/costs.cpp', 'shared/counter.cpp', 'shared/world.cpp',
  include_directories: tests_include, build_by_default: false,
  override_options: target_options + ['optimization=g', 'unity_size=36'],
  dependencies: [norikv_flow_dep, norikv_testing_dep, proto_dep, fmt_dep])
simulation_dep = declare_dependency(link_with: [shared_simulation, flow_simulation, simulation, guarantees],
  dependencies: [norikv_flow_dep, norikv_testing_dep, proto_dep, fmt_dep, threads_dep])

simulate = executable('simulate', 'main.cpp', include_directories: tests_include, build_by_default: false,
  dependencies: simulation_dep, override_options: target_options)

simulation_tests = executable('simulation_tests', 'guarantees/linearizability_test.cpp', 'seeds_test.cpp',
  'simulation_test.cpp', include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [simulation_dep, catch_dep])
test('simulation', nice, args: simulation_tests, timeout: nice_timeout, priority: 1)

# The same client with deliberate defects.
mutants = executable('mutants', 'mutants.cpp', include_directories: tests_include, build_by_default: false,
  dependencies: simulation_dep, override_options: target_options)
test('mutations', mutants, suite: 'long', timeout: 900)
