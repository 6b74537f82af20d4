transport_tests = executable('transport_tests',
  files('certificates_test.cpp', 'close_test.cpp', 'connect_failure_test.cpp', 'connection_test.cpp', 'extra_connection_test.cpp',
        'grpc/call_batch_test.cpp', 'grpc/interceptor_test.cpp', 'grpc/keeper_test.cpp', 'grpc/kept_calls_test.cpp',
        'grpc/sockets_test.cpp', 'grpc/target_test.cpp',
        'incident_test.cpp', 'openssl_server.cpp', 'outdated_test.cpp', 'proxy_answer_test.cpp', 'raw_peer.cpp', 'resets_test.cpp',
        'scripted_server.cpp', 'security_test.cpp', 'sent_test.cpp', 'silence_test.cpp', 'stream_test.cpp', 'test_client.cpp', 'tls_alert_test.cpp',
        'stream_mover_test.cpp', 'stuck_test.cpp', 'trust_test.cpp', 'unary_test.cpp',
        'plain_kernel.cpp', '../support/certificates.cpp'), h2_enabled ? files('h2/connection_test.cpp', 'h2/dial_test.cpp', 'names.cpp') : [],
  include_directories: [public_include, source_include, tests_include], cpp_args: [foreign_enum_args, transport_args],
  build_by_default: false, override_options: test_options,
  dependencies: [norikv_client_dep, norikv_tls_dep, norikv_testing_dep, catch_dep, grpc_dep, uv_dep, threads_dep])
foreach part : test_parts
  test('transport', transport_tests, args: '~[slow]~[.]', suite: 'library', timeout: 180, priority: 1, env: part)
endforeach
# The user's proxy variables must not reach the cases that set their own (support/variables.hpp).
closed_port = 'http://127.0.0.1:1'
test('transport with proxy variables', transport_tests, args: 'a proxy *', timeout: 180,
  env: {'grpc_proxy': closed_port, 'https_proxy': closed_port, 'http_proxy': closed_port,
        'no_grpc_proxy': '127.0.0.1', 'no_proxy': '127.0.0.1'})
test('transport at length', transport_tests, args: '[slow]', timeout: 180, suite: 'long')

# A program of its own, because its cases occupy all resolver threads of the process.
if h2_enabled
  lookup_tests = executable('lookup_tests', 'h2/lookup_test.cpp',
    include_directories: tests_include, build_by_default: false, override_options: test_options,
    dependencies: [norikv_h2_dep, catch_dep, uv_dep, threads_dep])
  test('look-ups', lookup_tests, suite: 'library', timeout: 180)
endif

if cli_enabled
  # Takes a minute and a half, and needs root.
  test('network faults', find_program('python3'), args: [files('network_faults.py'), norikv_command],
    suite: ['network', 'long'], timeout: 400, is_parallel: false)
endif
