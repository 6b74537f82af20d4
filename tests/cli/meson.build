cli_tests = executable('cli_tests',
  files('arguments_test.cpp', 'cluster_status_test.cpp', 'events_test.cpp', 'failure_test.cpp', 'json_test.cpp',
        'load_report_test.cpp', 'parse_test.cpp', 'status_report_test.cpp', 'token_file_test.cpp'),
  include_directories: tests_include, dependencies: [norikv_cli_parts_dep, catch_dep], build_by_default: false,
  override_options: test_options)
test('cli', cli_tests, suite: 'cli')

if testing_enabled
  test('cli - end to end', find_program('python3'),
    args: [files('end_to_end.py'), norikv_command, meson.project_source_root() / 'tests' / 'data'],
    suite: 'cli', timeout: 180)
endif
