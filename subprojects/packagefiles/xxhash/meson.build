project('xxhash', 'c', version: '0.8.3', license: 'BSD-2-Clause', meson_version: '>=1.0.0')

# Recent versions of Meson can configure this wrap for the build machine of a cross build. Then is_cross_build() is false,
# and only build.c_args may exist. An ordinary native build has that option too, except with Meson 1.8.0.
has_c_args = meson.is_cross_build() or meson.version().version_compare('<1.9')
# Some versions, such as 1.9.1, return a subproject's own flags as a string.
user_flags = [] + get_option(has_c_args ? 'c_args' : 'build.c_args')

# The compiler uses the last -O flag, and the user's flags come after Meson's own.
optimization_flag = '-O' + get_option('optimization')
foreach flag : user_flags
  if flag.startswith('-O')
    optimization_flag = flag
  endif
endforeach
# With -Og, GCC fails to inline functions that xxHash marks as always_inline. Optimised builds keep those marks for speed.
inline_args = optimization_flag == '-Og' ? ['-DXXH_NO_INLINE_HINTS=1'] : []

xxhash_lib = static_library('xxhash', 'xxhash.c', c_args: ['-w', inline_args], pic: true, override_options: ['werror=false'])
xxhash_dep = declare_dependency(link_with: xxhash_lib, include_directories: include_directories('.', is_system: true))
