platform_tests = executable('platform_tests', files('platform_test.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_util_dep, uv_dep, catch_dep])
test('platform', platform_tests, suite: 'library')

if cli_enabled and testing_enabled and host_machine.system() == 'linux' and get_option('b_sanitize') == 'none'
  macos_poll = shared_module('macos_poll', 'macos_poll.cpp', build_by_default: false, override_options: target_options)
  test('poll of macos', find_program('python3'), args: [files('macos_poll.py'), norikv_command, macos_poll], timeout: 60)
endif

# What tests/platforms/windows.py runs with different authorities.
if for_windows
  executable('put_and_get', files('put_and_get.cpp'), build_by_default: false, override_options: test_options,
    dependencies: [norikv_dep, threads_dep])
endif
