cluster_tests = executable('cluster_tests',
  files('../support/certificates.cpp', 'config_test.cpp', 'faults/fault_book_test.cpp', 'faults/faults_test.cpp',
        'faults/isolation_test.cpp', 'faults/missing_target_test.cpp', 'faults/stream_faults_test.cpp',
        'lifecycle_test.cpp', 'loop_runner_test.cpp',
        'model/electing_model_test.cpp', 'model/norikv_model_test.cpp', 'model/openings_test.cpp',
        'model/replicated_model_test.cpp', 'model/vector_model_test.cpp', 'proxy/proxy_flow_test.cpp',
        'proxy/proxy_http2_test.cpp', 'proxy/proxy_test.cpp', 'server/access_test.cpp', 'server/contract_test.cpp',
        'server/load_test.cpp', 'server/replicated_test.cpp', 'server/shapes_test.cpp', 'server/vector_service_test.cpp',
        'server/write_loss_test.cpp'),
  include_directories: tests_include, dependencies: [norikv_testing_dep, proto_grpc_dep, catch_dep],
  build_by_default: false, override_options: test_options)
test('cluster', cluster_tests, suite: 'testing', timeout: 180)
test('cluster - a leaked handle ends the process', cluster_tests, args: '[leak]', suite: 'testing', should_fail: true)
