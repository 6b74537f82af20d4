project('norikv', 'cpp',
  version: '0.5.0',
  license: 'MIT OR Apache-2.0',
  meson_version: '>=1.0.0',
  # A few sources of a library together compile in a third of the time: most of it goes into headers that all of them use.
  default_options: ['cpp_std=c++20', 'warning_level=3', 'buildtype=debugoptimized', 'b_ndebug=false',
                    'pkgconfig.relocatable=true', 'unity=on', 'unity_size=16'])

cpp = meson.get_compiler('cpp')
fs = import('fs')
pkg = import('pkgconfig')

version_parts = meson.project_version().split('.')
# Before 1.0 a minor version may break the ABI, so it is part of the SONAME (docs/compatibility.md).
soversion = version_parts[0] == '0' ? '0.' + version_parts[1] : version_parts[0]
version_header = fs.read('include/norikv/version.hpp')
foreach line : ['#define NORIKV_VERSION_MAJOR ' + version_parts[0] + '\n',
                '#define NORIKV_VERSION_MINOR ' + version_parts[1] + '\n',
                '#define NORIKV_VERSION_PATCH ' + version_parts[2] + '\n',
                '#define NORIKV_VERSION_STRING "' + meson.project_version() + '"\n',
                '#define NORIKV_VERSION @0@\n'.format(
                  version_parts[0].to_int() * 10000 + version_parts[1].to_int() * 100 + version_parts[2].to_int())]
  assert(version_header.contains(line), 'include/norikv/version.hpp does not agree with the project: no ' + line)
endforeach

# Windows gets the library with h2, and the add-on. gRPC, norikv-testing and the command need POSIX (docs/windows.md).
for_windows = host_machine.system() == 'windows'
if for_windows
  foreach name : ['testing', 'cli']
    get_option(name).require(false, error_message: 'it needs POSIX, and is not available for Windows')
  endforeach
  add_project_arguments('-DNOMINMAX', '-DWIN32_LEAN_AND_MEAN', '-D_WIN32_WINNT=0x0A00',
    cpp.get_argument_syntax() == 'msvc' ? ['/bigobj', '/utf-8'] : cpp.get_supported_arguments('-Wa,-mbig-obj'), language: 'cpp')
endif

# The system's packages first, the pinned wraps in subprojects/ second.
uv_dep = dependency('libuv', version: '>=1.44')
openssl_dep = dependency('openssl', version: '>=1.1.1')
xxhash_dep = dependency('libxxhash')
fmt_dep = dependency('fmt', version: '>=9')
threads_dep = dependency('threads')
# No wrap: whoever exports metrics has it already.
prometheus_dep = dependency('prometheus-cpp-core', version: '>=1.0', required: get_option('prometheus'), allow_fallback: false)
prometheus_enabled = prometheus_dep.found()

# The transports, at least one.
# The servers of norikv-testing need gRPC too, so -Dtesting=enabled looks for it even if the client shall not use it.
grpc_required = get_option('testing').enabled() ? true : get_option('grpc')
grpc_dep = for_windows ? dependency('', required: false) : dependency('grpc++', version: '>=1.51', required: grpc_required)
grpc_enabled = grpc_dep.found() and get_option('grpc').allowed()
if grpc_dep.type_name() == 'internal' and get_option('unity') != 'off'
  error('gRPC is not installed, and its wrap needs -Dunity=off. Or build without it: -Dgrpc=disabled')
endif
# Release builds of newer versions of Abseil can lack a function that its headers call unless NDEBUG is defined.
if grpc_dep.found() and grpc_dep.type_name() != 'internal' and not cpp.links(
    '#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }', args: '-std=c++20', dependencies: grpc_dep,
    name: 'Abseil without NDEBUG')
  add_project_arguments('-DNDEBUG', language: 'cpp')
endif
if not grpc_enabled and get_option('h2').disabled()
  error('Without gRPC the transport h2 is needed: the options grpc and h2 can not both be disabled')
endif
h2_required = grpc_enabled ? get_option('h2') : true
nghttp2_dep = dependency('libnghttp2', version: '>=1.43', required: h2_required, allow_fallback: true)
zlib_dep = dependency('zlib', required: h2_required, allow_fallback: true)
h2_enabled = nghttp2_dep.found() and zlib_dep.found()

# The lite runtime is enough. But programs with gRPC mostly load the full one, which contains it: they shall not load both.
protobuf_name = grpc_enabled ? 'protobuf' : 'protobuf-lite'
protobuf_dep = dependency(protobuf_name, version: '>=3.21')

# In a subproject only the libraries are there, and norikv-testing is compiled only if somebody links it.
testing_enabled = get_option('testing').allowed() and grpc_dep.found()
cli_enabled = get_option('cli').disable_auto_if(meson.is_subproject() or for_windows).allowed()
examples_enabled = get_option('examples').disable_auto_if(meson.is_subproject()).allowed()
tests_enabled = get_option('tests').disable_auto_if(meson.is_subproject()).require(grpc_enabled or not testing_enabled,
  error_message: 'the tests that use norikv-testing need the option grpc').allowed()
if not testing_enabled and not meson.is_subproject() and not for_windows
  message('Without norikv-testing' + (grpc_enabled ? '' : ', whose servers need the option grpc or -Dtesting=enabled,') +
    ' the command has no `norikv serve`, and only the tests and examples that start no server are built')
endif

# Their server speaks HTTP/2, and they have a malloc of their own, as sanitizers do.
benchmarks_enabled = get_option('benchmarks').disable_auto_if(
  meson.is_subproject() or get_option('b_sanitize') != 'none').require(grpc_enabled and h2_enabled,
  error_message: 'the benchmarks compare the transports: they need the options grpc and h2').allowed()

# After their libraries: a wrap overrides its programs too, so that generator and runtime belong together.
protoc = find_program('protoc', native: true)
if grpc_enabled
  grpc_cpp_plugin = find_program('grpc_cpp_plugin')
endif

# tl-expected is a header. Debian describes it to CMake alone, so ask the compiler; take the wrap if it knows nothing.
expected_forced = get_option('wrap_mode') == 'forcefallback' or get_option('force_fallback_for').contains('tl-expected')
expected_bundled = expected_forced or not cpp.has_header('tl/expected.hpp')
expected_include = []
if expected_bundled
  expected_project = subproject('tl-expected')
  expected_include = expected_project.get_variable('expected_include')
endif

public_include = [include_directories('include'), expected_include]
source_include = include_directories('src')

# The fuzz targets need Clang and nothing else of the tests.
fuzz_enabled = get_option('fuzz').enabled()

subdir('include')
subdir('proto')
subdir('src')
if examples_enabled
  subdir('examples')
endif
subdir('node')
if tests_enabled
  subdir('tests')
endif
if (tests_enabled or fuzz_enabled) and not for_windows
  subdir('tests/fuzz')
endif
if benchmarks_enabled
  subdir('bench')
endif

# Last, so that it stands next to Meson's error if the parent project asks for it.
if not testing_enabled and meson.is_subproject()
  why = get_option('testing').disabled() ? 'the option norikv:testing is disabled' : 'its servers need gRPC (-Dnorikv:testing=enabled links it for them alone)'
  message('There is no dependency norikv-testing: ' + (for_windows ? 'it is not available for Windows' : why))
endif

summary({'transport grpc': grpc_enabled, 'transport h2': h2_enabled, 'norikv-testing': testing_enabled,
         'norikv-prometheus': prometheus_enabled, 'command norikv': cli_enabled, 'examples': examples_enabled,
         'tests': tests_enabled, 'benchmarks': benchmarks_enabled, 'tl-expected from the wrap': expected_bundled}, bool_yn: true)
