project('fmt', 'cpp', version: '12.2.0', license: 'MIT', meson_version: '>=1.0.0', default_options: ['cpp_std=c++17'])

fmt_include = include_directories('include', is_system: true)
fmt_lib = static_library('fmt', 'src/format.cc', 'src/os.cc', include_directories: fmt_include, cpp_args: '-w',
  pic: true, override_options: ['werror=false', 'unity=off'])
fmt_dep = declare_dependency(link_with: fmt_lib, include_directories: fmt_include)
