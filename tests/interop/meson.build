# Third-party gRPC servers. Their packages are fetched into the build directory; if that fails, the test is skipped.
interop_tests = executable('interop_tests', files('interop_test.cpp', '../transport/test_client.cpp'),
  include_directories: [public_include, source_include, tests_include], build_by_default: false,
  cpp_args: transport_args, dependencies: [transport_deps, catch_dep, uv_dep, threads_dep], override_options: target_options)
test('interop', python, args: [files('interop.py'), interop_tests, meson.project_build_root()], suite: ['interop', 'long'], timeout: 600)
