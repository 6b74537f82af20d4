# The whole session on a virtual network and clock.
simulation = static_library('simulation', 'authority.cpp', 'chaos.cpp', 'codec.cpp', 'guarantees/effects.cpp', 'guarantees/history.cpp', 'host.cpp',
  'host_users.cpp', 'policy/cluster_view.cpp', 'policy/confirmation.cpp', 'policy/errors.cpp', 'policy/first_reads.cpp', 'policy/retries.cpp', 'policy/tokens.cpp',
  'policy/openings.cpp', 'policy/policy.cpp', 'guarantees/linearizability.cpp', 'meaning.cpp', 'mutations.cpp', 'network.cpp', 'scenario.cpp', 'servers.cpp', 'users.cpp',
  'world.cpp', include_directories: tests_include, build_by_default: false,
  override_options: ['optimization=g', 'unity_size=36'],
  dependencies: [norikv_core_dep, norikv_testing_dep, proto_dep, fmt_dep])
simulation_dep = declare_dependency(link_with: simulation,
  dependencies: [norikv_core_dep, norikv_testing_dep, proto_dep, fmt_dep, threads_dep])

simulate = executable('simulate', 'main.cpp', include_directories: tests_include, build_by_default: false,
  dependencies: simulation_dep)

simulation_tests = executable('simulation_tests', 'guarantees/linearizability_test.cpp', 'simulation_test.cpp',
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [simulation_dep, catch_dep])
test('simulation', nice, args: simulation_tests, timeout: 600, priority: 1)

# The same client with deliberate defects.
mutants = executable('mutants', 'mutants.cpp', include_directories: tests_include, build_by_default: false,
  dependencies: simulation_dep)
test('mutations', mutants, suite: 'long', timeout: 900)
