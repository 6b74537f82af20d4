# Uses only the public headers, like a user of the installed libraries.
conformance_tests = executable('conformance_tests',
  files('cold_test.cpp', 'routing_test.cpp', 'lifecycle_test.cpp', 'storage_test.cpp', 'options_test.cpp',
        'failure_test.cpp', 'topology_test.cpp', 'concurrency_test.cpp', 'services_test.cpp', 'endpoint.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  cpp_args: testing_enabled ? ['-DNORIKV_WITH_TESTING'] : [],
  dependencies: [test_paths_dep, testing_enabled ? norikv_testing_package_dep : norikv_dep, catch_dep, uv_dep, threads_dep])
if not testing_enabled
  subdir_done()  # the program then needs NORIKV_TEST_NODES
endif
test('conformance', conformance_tests, suite: ['conformance', 'library'], timeout: 300)
if h2_enabled
  test('conformance over h2', conformance_tests, suite: ['conformance', 'library'], timeout: 300,
    env: {'NORIKV_TEST_NODES': '', 'NORIKV_TEST_TRANSPORT': 'h2'})
endif
# The points about keys, values and their options, with clients from a plain URL.
foreach profile : ['norikv', 'restarted']
  foreach transport : h2_enabled ? ['grpc', 'h2'] : ['grpc']
    is_quick = (profile == 'norikv') == (transport == 'grpc') or not h2_enabled
    test('conformance - plain URL, ' + profile + ' over ' + transport, conformance_tests, timeout: 300,
      args: ['--filenames-as-tags', '[#cold_test],[#storage_test],[#options_test]'],
      suite: ['conformance', 'plain-url', is_quick ? 'library' : 'long'],
      env: {'NORIKV_TEST_NODES': '', 'NORIKV_TEST_PLAIN_URL': '1', 'NORIKV_TEST_PROFILE': profile,
            'NORIKV_TEST_TRANSPORT': transport})
  endforeach
endforeach
foreach profile : ['replicated', 'restarted']
  test('conformance - ' + profile, conformance_tests, suite: ['conformance', 'long'], timeout: 300,
    env: {'NORIKV_TEST_NODES': '', 'NORIKV_TEST_PROFILE': profile})
  if h2_enabled
    test('conformance - ' + profile + ' over h2', conformance_tests, suite: ['conformance', 'long'], timeout: 300,
      env: {'NORIKV_TEST_NODES': '', 'NORIKV_TEST_PROFILE': profile, 'NORIKV_TEST_TRANSPORT': 'h2'})
  endif
endforeach
if cli_enabled
  # Real time: commits of 150 ms, views once a second.
  test('conformance - serve', find_program('python3'), args: [files('serve.py'), norikv_command, conformance_tests],
    suite: ['conformance', 'long'], timeout: 900)
  if h2_enabled
    test('conformance - serve over h2', find_program('python3'),
      args: [files('serve.py'), norikv_command, conformance_tests, 'Serve.test_norikv', 'Serve.test_replicated'],
      suite: ['conformance', 'long'], timeout: 900, env: {'NORIKV_TEST_TRANSPORT': 'h2'})
  endif
endif
