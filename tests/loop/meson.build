# The linker wraps these functions (tests/loop/seams.cpp), so that tests can count the library's calls.
if host_machine.system() == 'darwin'
  subdir_done()  # its linker has no --wrap
endif
loop_seams = ['uv_async_send', 'uv_timer_start'] + (for_windows ? [] : ['pthread_create', 'pthread_join'])
loop_tests = executable('loop_tests',
  files('catch_up_test.cpp', 'close_test.cpp', 'fixture_test.cpp', 'keep_alive_test.cpp', 'order_test.cpp',
        'repeat_budget_test.cpp', 'repeat_test.cpp', 'seams.cpp', 'timer_test.cpp', 'turn_test.cpp', 'walking_host_test.cpp'),
  for_windows ? [] : files('loop_thread_test.cpp'),  # it needs signals, fork and /proc
  include_directories: tests_include, dependencies: [norikv_loop_dep, catch_dep],
  link_args: '-Wl,--wrap=' + ',--wrap='.join(loop_seams), build_by_default: false,
  override_options: test_options)
test('loop', loop_tests, suite: ['loop', 'library'], timeout: 120)
test('loop - the fixture fails a test that leaks a handle', loop_tests, args: '[leak]', suite: ['loop', 'library'], should_fail: true)
