assertions = files('../support/assertions.cpp')

client_tests = executable('client_tests', assertions,
  files('admin_test.cpp', 'blocked_loop_test.cpp', 'close_test.cpp', 'conditional_test.cpp', 'crud_test.cpp', 'cycles_test.cpp', 'destroy_test.cpp', 'failure_test.cpp',
        'get_many_test.cpp', 'host_test.cpp', 'key_prefix_test.cpp', 'lanes_test.cpp', 'leaders_test.cpp', 'log_test.cpp', 'members_test.cpp', 'memory_test.cpp',
        'observer_test.cpp', 'options_test.cpp', 'order_test.cpp', 'phases_test.cpp', 'process.cpp', 'scenario_test.cpp',
        'scope_test.cpp', 'silence_test.cpp',
        'topology_test.cpp', 'validation_test.cpp', 'vectors_test.cpp', '../transport/raw_peer.cpp', '../transport/scripted_server.cpp'),
  cpp_args: h2_enabled ? [] : ['-DNORIKV_TEST_WITHOUT_H2'],
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_client_dep, norikv_testing_dep, proto_dep, catch_dep, grpc_dep, uv_dep, threads_dep])
foreach part : test_parts
  test('client', client_tests, args: '~[slow]~[.]', suite: ['client', 'library'], timeout: 180, priority: 1, env: part)
endforeach
test('client at length', client_tests, args: '[slow]~[timed]', suite: ['client', 'long'], timeout: 180)
# It counts gets that are 20 ms late, which other tests would cause by taking the processors.
test('client latency', client_tests, args: '[timed]', suite: ['client', 'long'], timeout: 180, is_parallel: false)

# TLS and tokens, with certificates that the command `openssl` makes.
security_tests = executable('security_tests', assertions,
  files('security_options_test.cpp', 'tls_test.cpp', 'tokens_test.cpp', '../url/client_test.cpp', '../url/parse_test.cpp',
        '../support/certificates.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_url_dep, norikv_tls_dep, norikv_testing_dep, catch_dep, uv_dep, threads_dep])
test('security', security_tests, suite: ['client', 'library'], timeout: 180)

# On their own: small and quickly built.
client_fault_tests = executable('client_fault_tests', assertions, files('faults_test.cpp', 'opening_test.cpp', 'outage_test.cpp', 'write_outcome_test.cpp',
        'slow_link_test.cpp', 'slow_loop_test.cpp', 'unread_replies_test.cpp', '../transport/raw_peer.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_client_dep, norikv_testing_dep, catch_dep, uv_dep, threads_dep])
test('client faults', client_fault_tests, args: '~[slow]', suite: ['client', 'library'], timeout: 180)
test('client faults at length', client_fault_tests, args: '[slow]', suite: ['client', 'long'], timeout: 180)

# The operators of observables, with a subject and with a client.
operator_tests = executable('operator_tests', assertions,
  files('combine_latest_test.cpp', 'operators_test.cpp', 'distinct_keys_test.cpp', 'keep_alive_test.cpp', 'subject_test.cpp', 'reactions_test.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_client_dep, norikv_testing_dep, catch_dep, uv_dep, threads_dep])
test('operators', operator_tests, suite: ['client', 'library'], timeout: 180)

# Bulk calls, combined writes, watched keys, connect, coroutines, futures and blocking calls. It counts allocations.
adapter_tests = executable('adapter_tests', assertions,
  files('bulk_test.cpp', 'combine_test.cpp', 'shard_number_test.cpp',
        'blocking_test.cpp', 'coro_allocation_test.cpp', 'coro_combinators_test.cpp', 'coro_functions_test.cpp', 'coro_lifetime_test.cpp',
        'coro_misuse_test.cpp', 'coro_random_test.cpp', 'coro_task_test.cpp', 'coro_test.cpp', 'coro_threads_test.cpp', 'future_test.cpp',
        'ranges_test.cpp', 'sleep_test.cpp', 'states_test.cpp', 'watch_test.cpp',
        '../connect/connect_test.cpp', '../support/allocations.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_connect_dep, norikv_client_dep, norikv_testing_dep, catch_dep, uv_dep, threads_dep])
test('adapters', adapter_tests, suite: ['client', 'library'], timeout: 180)

# Clients that do not know the number of shards. tests/conformance adds its list to this suite.
plain_url_tests = executable('plain_url_tests', assertions, 'plain_url_test.cpp', 'several_clients_test.cpp',
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_url_dep, norikv_connect_dep, norikv_testing_dep, catch_dep, uv_dep, threads_dep])
test('plain URL', plain_url_tests, suite: ['client', 'plain-url', 'library'], timeout: 180)

# It reads the masks of all threads in /proc, and a sanitizer has threads of its own.
if host_machine.system() == 'linux' and get_option('b_sanitize') == 'none'
  signal_tests = executable('signal_tests', assertions, 'signals_test.cpp',
    include_directories: tests_include, build_by_default: false, override_options: test_options,
    dependencies: [norikv_client_dep, norikv_testing_dep, catch_dep, uv_dep, threads_dep])
  foreach starter : ['[client]', '[cluster]']
    test('signals', signal_tests, args: starter, suite: 'client', timeout: 180)
  endforeach
endif

if h2_enabled
  over_h2 = 'NORIKV_TEST_TRANSPORT=h2'
  foreach part : test_parts
    test('client over h2', client_tests, args: '~[slow]~[.]', suite: ['client', 'library'], timeout: 180, priority: 1,
      env: [over_h2, part])
  endforeach
  test('client at length over h2', client_tests, args: '[slow]~[timed]', suite: ['client', 'long'], timeout: 180, env: over_h2)
  test('client latency over h2', client_tests, args: '[timed]', suite: ['client', 'long'], timeout: 180, env: over_h2,
    is_parallel: false)
  test('security over h2', security_tests, suite: ['client', 'library'], timeout: 180, env: over_h2)
  test('adapters over h2', adapter_tests, suite: ['client', 'library'], timeout: 180, env: over_h2)
  test('plain URL over h2', plain_url_tests, suite: ['client', 'plain-url', 'library'], timeout: 180, env: over_h2)
  test('client faults over h2', client_fault_tests, args: '~[slow]', suite: ['client', 'library'], timeout: 180, env: over_h2)
  test('client faults at length over h2', client_fault_tests, args: '[slow]', suite: ['client', 'long'], timeout: 180, env: over_h2)
  test('operators over h2', operator_tests, args: '[client]', suite: ['client', 'library'], timeout: 180, env: over_h2)
endif

# Not with sanitizers, which report what a running client holds at the exit.
if cli_enabled and get_option('b_sanitize') == 'none'
  exiting_host = executable('exiting_host', 'exiting_host.cpp', build_by_default: false, override_options: test_options,
    dependencies: [openssl_dep, dependency('dl')])
  exiting_plugin = shared_module('exiting_plugin', 'exiting_plugin.cpp', build_by_default: false,
    override_options: test_options, dependencies: [dependency('norikv'), threads_dep])
  test('exits', find_program('python3'), suite: 'client', timeout: 180,
    args: [files('exits.py'), norikv_command, exiting_host, exiting_plugin, '30', 'grpc'] + (h2_enabled ? ['h2'] : []))
endif
