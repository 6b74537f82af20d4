project('abseil-cpp', 'cpp', version: '20260526.0', license: 'Apache-2.0', meson_version: '>=1.0.0',
  default_options: ['cpp_std=c++17'])

# One library, shared by default: gRPC's libraries must agree on Abseil's global state.
unused = 'test|benchmark|fuzzer|mock|matchers|chi_square|gentables|print_hash_of|_win[.]'
sources = run_command('sh', '-c', 'find absl -name "*.cc" | grep -Ev "$0" | sort', unused, check: true).stdout().split()
needed = [dependency('threads'),
          host_machine.system() == 'darwin' ? dependency('appleframeworks', modules: 'CoreFoundation') : []]
# Without NDEBUG, which Meson's release builds do not define, every lock would run the detection of deadlocks. The second
# definition keeps the functions that the headers call in a program that is compiled without NDEBUG.
absl_lib = library('absl', sources, cpp_args: ['-DNDEBUG', '-DABSL_BUILD_DLL', '-w'], dependencies: needed,
  override_options: ['cpp_std=c++17', 'werror=false', 'unity=off'], install: true)
absl_dep = declare_dependency(link_with: absl_lib, include_directories: include_directories('.', is_system: true),
  dependencies: needed, variables: {'has_ndebug': 'true'})
