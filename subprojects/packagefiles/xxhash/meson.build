project('xxhash', 'c', version: '0.8.1', license: 'BSD-2-Clause', meson_version: '>=1.0.0')

xxhash_lib = static_library('xxhash', 'xxhash.c', c_args: '-w', pic: true, override_options: ['werror=false'])
xxhash_dep = declare_dependency(link_with: xxhash_lib, include_directories: include_directories('.', is_system: true))
