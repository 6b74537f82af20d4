python = find_program('python3')

# The command serves the cluster that the quickstart needs.
programs = [norikv_demo]
foreach name, program : examples
  programs += program
endforeach
# It runs alone, because back_pressure needs a fast event loop. If other tests take the processors, its loop becomes
# slow, and writes that the client has already accepted can't finish within their timeout.
test('examples', python, suite: 'examples', timeout: 180, is_parallel: false,
  depends: programs + (cli_enabled ? [norikv_command] : []),
  args: [files('examples.py'), meson.project_build_root() / 'examples'] + (cli_enabled ? [norikv_command.full_path()] : []))
test('documents', python, suite: 'examples', args: files('documents.py'))

recipes_test = executable('recipes_test', ['branches_test.cpp', 'recipes_test.cpp'], include_directories: tests_include,
  dependencies: [norikv_user_dep, norikv_testing_user_dep, catch_dep, threads_dep], build_by_default: false,
  override_options: test_options)
test('recipes', recipes_test, suite: 'examples', timeout: 60)

if has_asio
  # With the thread sanitizer, g++ warns about the fences in Asio.
  asio_test = executable('asio_adapter_test', 'asio_adapter_test.cpp', include_directories: tests_include,
    cpp_args: cpp.get_supported_arguments('-Wno-tsan'),
    dependencies: [norikv_user_dep, norikv_testing_user_dep, catch_dep, threads_dep], build_by_default: false,
    override_options: test_options)
  test('Asio adapter', asio_test, suite: 'examples', timeout: 60)
endif

if 'http_service' in examples
  handlers_test = executable('service_test', '../../examples/http_service/service_test.cpp', link_with: http_service_parts,
    dependencies: [norikv_user_dep, norikv_testing_user_dep], build_by_default: false, override_options: test_options)
  test('handlers of the HTTP service', handlers_test, suite: 'examples', timeout: 60)
  if cli_enabled
    throwing_service = executable('throwing_service', 'throwing_service.cpp', link_with: http_service_parts,
      dependencies: norikv_user_dep, build_by_default: false, override_options: test_options)
    test('HTTP service', python, args: files('http_service_test.py'), env: {'NORIKV_TEST_BUILD': meson.project_build_root()},
      depends: [examples['http_service'], throwing_service, norikv_command], suite: 'examples', timeout: 180)
  endif
endif
