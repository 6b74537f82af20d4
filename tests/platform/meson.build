platform_tests = executable('platform_tests', files('platform_test.cpp'),
  include_directories: tests_include, build_by_default: false, override_options: test_options,
  dependencies: [norikv_util_dep, uv_dep, catch_dep])
test('platform', platform_tests)

# What tests/platforms/windows.py runs with different authorities.
if for_windows
  executable('put_and_get', files('put_and_get.cpp'), build_by_default: false, override_options: test_options,
    dependencies: [norikv_dep, threads_dep])
endif
