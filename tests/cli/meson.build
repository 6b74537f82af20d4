cli_tests = executable('cli_tests',
  files('arguments/arguments_test.cpp', 'arguments/parse_test.cpp', 'arguments/token_file_test.cpp',
        'commands/cluster_status_test.cpp', 'input/entry_reader_test.cpp',
        'output/events_test.cpp', 'output/failure_test.cpp', 'output/json_test.cpp',
        'output/load_report_test.cpp', 'output/progress_test.cpp', 'output/status_report_test.cpp'),
  include_directories: tests_include, dependencies: [norikv_cli_parts_dep, catch_dep], build_by_default: false,
  override_options: test_options)
test('cli', cli_tests, suite: 'cli')

if testing_enabled
  test('cli - end to end', find_program('python3'),
    args: [files('end_to_end.py'), norikv_command, meson.project_source_root() / 'tests' / 'data'],
    env: h2_enabled ? [] : ['NORIKV_TEST_WITHOUT_H2=1'],
    suite: 'cli', timeout: 180)
  test('cli - many keys', find_program('python3'), args: [files('many_keys.py'), norikv_command], suite: 'cli', timeout: 180)
endif
