# A sanitizer needs threads and descriptors of its own, and replaces pthread_create.
if get_option('b_sanitize') != 'none'
  subdir_done()
endif
slow_threads = shared_module('slow_threads', 'slow_threads.cpp', build_by_default: false, dependencies: dependency('dl'))
test('limits', find_program('python3'), args: [files('limits.py'), norikv_command, writer, slow_threads],
  suite: 'client', timeout: 300)
