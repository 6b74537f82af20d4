project('fmt', 'cpp', version: '11.1.1', license: 'MIT', meson_version: '>=1.0.0', default_options: ['cpp_std=c++17'])

fmt_include = include_directories('include', is_system: true)
# This release calls malloc without including its header, which recent versions of libc++ do not include for it.
fmt_args = ['--include=stdlib.h']
fmt_lib = static_library('fmt', 'src/format.cc', 'src/os.cc', include_directories: fmt_include, cpp_args: ['-w', fmt_args],
  pic: true, override_options: ['werror=false', 'unity=off'])
fmt_dep = declare_dependency(link_with: fmt_lib, include_directories: fmt_include, compile_args: fmt_args)
