cluster_tests = executable('cluster_tests',
  files('../support/certificates.cpp', 'access_test.cpp', 'config_test.cpp', 'contract_test.cpp',
        'electing_model_test.cpp', 'openings_test.cpp',
        'fault_book_test.cpp', 'faults_test.cpp', 'isolation_test.cpp', 'lifecycle_test.cpp', 'load_test.cpp',
        'loop_runner_test.cpp', 'norikv_model_test.cpp', 'proxy_flow_test.cpp', 'proxy_http2_test.cpp', 'proxy_test.cpp',
        'replicated_model_test.cpp', 'replicated_test.cpp', 'shapes_test.cpp', 'stream_faults_test.cpp',
        'vector_model_test.cpp', 'vector_service_test.cpp', 'write_loss_test.cpp'),
  include_directories: tests_include, dependencies: [norikv_testing_dep, proto_grpc_dep, catch_dep],
  build_by_default: false, override_options: test_options)
test('cluster', cluster_tests, suite: 'testing', timeout: 180)
test('cluster - a leaked handle ends the process', cluster_tests, args: '[leak]', suite: 'testing', should_fail: true)
