project('abseil-cpp', 'cpp', version: '20230802.1', license: 'Apache-2.0', meson_version: '>=1.0.0',
  default_options: ['cpp_std=c++17'])

# One library, shared by default: gRPC's libraries must agree on Abseil's global state. gRPC does not use its logging.
unused = 'test|benchmark|fuzzer|mock|gentables|print_hash_of|_win[.]|^absl/log/'
sources = run_command('sh', '-c', 'find absl -name "*.cc" | grep -Ev "$0" | sort', unused, check: true).stdout().split()
needed = [dependency('threads'),
          host_machine.system() == 'darwin' ? dependency('appleframeworks', modules: 'CoreFoundation') : []]
absl_lib = library('absl', sources, cpp_args: '-w', dependencies: needed, override_options: ['unity=off'], install: true)
absl_dep = declare_dependency(link_with: absl_lib, include_directories: include_directories('.', is_system: true),
  dependencies: needed)
