# AddressSanitizer and ThreadSanitizer need threads and descriptors of their own, and replace pthread_create.
if get_option('b_sanitize') not in ['none', 'undefined']
  subdir_done()
endif
slow_threads = shared_module('slow_threads', 'slow_threads.cpp', build_by_default: false, dependencies: dependency('dl'),
  override_options: target_options)
test('limits', find_program('python3'), args: [files('limits.py'), norikv_command, writer, slow_threads],
  suite: 'client', timeout: 300, env: {'NORIKV_TEST_SANITIZER': get_option('b_sanitize')})
