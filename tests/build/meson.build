python = find_program('python3')

test('layers', python, args: files('layers.py'), suite: 'build')
sample_cases = executable('sample_cases', 'sample_cases.cpp', include_directories: tests_include, dependencies: catch_dep,
  build_by_default: false, override_options: test_options)
test('counting', python, args: [files('counting.py'), sample_cases], suite: 'build')
test('dev', python, args: files('dev_script.py'), suite: 'build', timeout: 120)
test('dev in any order', nice, args: [python.full_path(), files('dev_order.py')], suite: 'build', timeout: nice_timeout)
test('conventions', python, args: [files('conventions.py'), meson.project_build_root()], suite: 'build')
test('node packaging', python, args: files('node_packaging.py'), suite: 'build')
test('headers', nice, args: [python.full_path(), files('headers.py'), 'Headers'], suite: 'build', timeout: nice_timeout)
test('headers alone', nice, args: [python.full_path(), files('headers.py'), 'Alone'], suite: ['build', 'long'],
  timeout: nice_timeout)
test('without h2', python, args: [files('without_h2.py'), meson.project_build_root()], suite: ['build', 'long'], timeout: 180)
if grpc_enabled and h2_enabled
  test('cmake', nice, args: [python.full_path(), files('fetch_content.py'), 'Configured'], suite: 'build',
    timeout: nice_timeout)
  test('generators', nice, args: [python.full_path(), files('generators.py'), 'Meson.test_system', 'Meson.test_no_match'],
    suite: 'build', timeout: nice_timeout)
  test('generators of parents', python, args: files('generators.py'), suite: ['build', 'long'], timeout: 600, is_parallel: false)
  # It compiles the libraries twice more.
  test('cmake builds', python, args: [files('fetch_content.py'), 'Built'], suite: ['build', 'long'], timeout: 900, is_parallel: false)
  test('cmake parents', python, args: files('cmake_parents.py'), suite: ['build', 'long'], timeout: 1200, is_parallel: false)
  test('meson parents', python, args: files('meson_parents.py'), suite: ['build', 'long'], timeout: 600, is_parallel: false)
  test('meson settings', python, args: files('meson_settings.py'), suite: ['build', 'long'], timeout: 600, is_parallel: false)
  test('install folders', python, args: files('install_folders.py'), suite: ['build', 'long'], timeout: 600, is_parallel: false)
endif
if cli_enabled and testing_enabled
  # It compiles the library once more.
  test('without grpc', python, args: [files('without_grpc.py'), norikv_command], suite: ['build', 'long'], timeout: 900,
    is_parallel: false)
endif

if testing_enabled and get_option('default_library') != 'static'
  test('exports', python, args: [files('exports.py'), norikv_library, norikv_testing_library] +
    (prometheus_enabled ? [norikv_prometheus_library] : []), suite: 'build')
  # It compiles the library once more, as a subproject.
  test('consumers', python, args: [files('consumers.py'), meson.project_build_root()], suite: ['build', 'long'], timeout: 900,
    depends: [norikv_library, norikv_testing_library] + (prometheus_enabled ? [norikv_prometheus_library] : []) +
      (cli_enabled ? [norikv_command] + command_texts : []),
    is_parallel: false)
endif

subdir('two_copies')
