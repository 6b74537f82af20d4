# A user of the installed library, several times at once.
writer = executable('writer', 'writer.cpp', build_by_default: false, dependencies: [norikv_dep, uv_dep, threads_dep],
  override_options: target_options)
atomic_server = executable('atomic_server', 'atomic_server.cpp', build_by_default: false,
  dependencies: norikv_testing_package_dep, override_options: target_options)
writers_args = [files('writers.py'), norikv_command, writer, atomic_server]
test('writers', find_program('python3'), args: writers_args + ['Writers'],
  suite: 'writers', timeout: 900, priority: 1)
test('writers at length', find_program('python3'), args: writers_args + ['Writers'],
  env: {'NORIKV_TEST_ROUNDS': '20'}, suite: ['writers', 'long'], timeout: 900, is_parallel: false)
test('writers - rates', find_program('python3'), args: writers_args + ['Rates'],
  suite: ['writers', 'long'], timeout: 900, is_parallel: false)
