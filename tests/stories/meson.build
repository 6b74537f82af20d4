# These tests use only the public headers. They run for seconds and measure real time.
story_tests = executable('story_tests',
  files('cold_shard_test.cpp', 'failover_test.cpp', 'frozen_node_test.cpp', 'random_clients_test.cpp',
        '../client/process.cpp', '../support/certificates.cpp'),
  include_directories: tests_include, build_by_default: false,
  override_options: test_options,
  dependencies: [norikv_testing_package_dep, catch_dep, uv_dep, fmt_dep, threads_dep])
test('stories', story_tests, args: '~[.]', suite: ['stories', 'long'], timeout: 600, is_parallel: false)
if h2_enabled
  test('stories over h2', story_tests, args: '~[.]', suite: ['stories', 'long'], timeout: 600, is_parallel: false,
    env: {'NORIKV_TEST_TRANSPORT': 'h2'})
endif
