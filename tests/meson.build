tests_include = include_directories('.')

# Test code has to compile quickly, not to run quickly: without optimisation, and many files together, because most of the
# time goes into headers and templates that they share. So each file has a namespace of its own.
test_options = target_options + ['optimization=0', 'unity_size=36'] + (meson.is_subproject() ? ['unity=on'] : [])
# For tests that only compute: they run beside those that wait, and must not delay them. The suite `library` does without
# it, because on a busy machine such a test would hardly run.
nice = find_program('nice')
# Such a test makes little progress while others use the processors, so its timeout must cover their time as well.
nice_timeout = 600
# A test that takes long is registered once for each part of its cases, and the parts run in parallel (support/main.cpp).
test_parts = ['NORIKV_TEST_PART=1/3', 'NORIKV_TEST_PART=2/3', 'NORIKV_TEST_PART=3/3']
catch_main = static_library('catch_main', 'support/main.cpp', include_directories: tests_include,
  dependencies: catch2_dep, override_options: test_options + ['warning_level=0', 'werror=false'], build_by_default: false)
# In the cross build for Node, `libuv` is only the headers (node/static_libraries.sh).
tests_uv_dep = meson.is_cross_build() ? dependency('libuv-static', required: false) : []
# Link a test program to catch_dep alone: it brings the main function, with Catch2 version 2 as with 3.
catch_dep = declare_dependency(link_with: catch_main, dependencies: [catch2_dep, tests_uv_dep])

# Descriptors of messages, which the library does without. A build without gRPC may have only the lite runtime.
protobuf_full_dep = grpc_enabled ? protobuf_dep : []

# What the proto defines, for the test that compares it with the protocol.
proto_dir = meson.project_source_root() / 'proto'
proto_descriptors = custom_target('norikv_descriptors', output: 'norikv.desc', depend_files: '../proto/norikv.proto',
  command: [protoc, '--proto_path=' + proto_dir, '--descriptor_set_out=@OUTPUT@', proto_dir / 'norikv.proto'])
test_paths = static_library('test_paths', 'support/paths.cpp', include_directories: tests_include, build_by_default: false,
  cpp_args: ['-DNORIKV_TEST_DATA="@0@"'.format(meson.current_source_dir() / 'data'),
             '-DNORIKV_DESCRIPTORS="@0@"'.format(proto_descriptors.full_path())], override_options: target_options)
test_paths_dep = declare_dependency(link_with: test_paths)

# The compiler is asked directly, because Meson would remember a failed check after the package has been installed.
# Debian 12's Asio has no coroutines with Clang.
asio_macros = run_command(cpp.cmd_array(), get_option('cpp_args'), standard_flag, '-E', '-dM', '-xc++',
  '-include', 'asio/experimental/awaitable_operators.hpp', '/dev/null', check: false)
has_asio = asio_macros.returncode() == 0 and asio_macros.stdout().contains('#define ASIO_HAS_CO_AWAIT')

# `./dev test` runs the suite `library`, and only --all, --real or a name runs the suite `long` (README.md).
subdir('unit')
subdir('platform')
subdir('loop')
if not for_windows
  subdir('not_built')
  subdir('work')
  subdir('build')
  subdir('compare')
  subdir('deploy')
endif
subdir('conformance')
if cli_enabled
  subdir('cli')
endif
if not testing_enabled
  subdir_done()  # all others need its servers
endif
subdir('transport')
subdir('testing')
subdir('client')
subdir('simulation')
if prometheus_enabled
  subdir('prometheus')
endif
subdir('stories')
if cli_enabled
  subdir('node')
  subdir('writers')
  subdir('limits')
  subdir('real')
endif
if examples_enabled
  subdir('examples')
endif
if h2_enabled
  subdir('interop')
endif
