project('re2', 'cpp', version: '11.0.0', license: 'BSD-3-Clause', meson_version: '>=1.0.0', default_options: ['cpp_std=c++17'])

needed = [dependency('threads')]
foreach name : ['base', 'flat_hash_map', 'flat_hash_set', 'hash', 'log_internal_check_op', 'log_internal_message', 'str_format',
                'strings', 'synchronization']
  needed += dependency('absl_' + name, version: '>=20230802')
endforeach

# Some release builds of Abseil can't be linked without NDEBUG.
flags = ['-w']
if needed[-1].type_name() != 'internal' and not meson.get_compiler('cpp').links(
    '#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }', args: '-std=c++17', dependencies: needed,
    name: 'Abseil without NDEBUG')
  flags += '-DNDEBUG'
endif

sources = run_command('sh', '-c', 'echo re2/*.cc util/rune.cc util/strutil.cc', check: true).stdout().split()
re2_lib = static_library('re2', sources, cpp_args: flags, dependencies: needed, pic: true,
  override_options: ['cpp_std=c++17', 'werror=false', 'unity=off'])
re2_dep = declare_dependency(link_with: re2_lib, include_directories: include_directories('.', is_system: true),
  dependencies: needed)
