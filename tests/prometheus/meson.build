prometheus_tests = executable('prometheus_tests', files('client_test.cpp', 'exporter_test.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  cpp_args: '-DNORIKV_METRICS_DOCUMENT="@0@"'.format(meson.project_source_root() / 'docs' / 'reference.md'),
  dependencies: [norikv_prometheus_dep, norikv_client_dep, norikv_testing_dep, catch_dep, uv_dep, threads_dep])
test('prometheus', prometheus_tests, suite: 'client', timeout: 120)
