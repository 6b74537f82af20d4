project('xxhash', 'c', version: '0.8.1', license: 'BSD-2-Clause', meson_version: '>=1.0.0')

# A parent's cross build may use this wrap for the build machine alone, and then the option c_args does not exist.
# Older versions of Meson can't do that, and 1.8.0 lacks build.c_args in a native build.
has_c_args = meson.is_cross_build() or meson.version().version_compare('<1.9')
user_flags = get_option(has_c_args ? 'c_args' : 'build.c_args')

# The compiler uses the last -O flag, and the user's flags come after Meson's own.
optimization_flag = '-O' + get_option('optimization')
foreach flag : user_flags
  if flag.startswith('-O')
    optimization_flag = flag
  endif
endforeach
# With -Og, GCC 12 fails to inline functions that xxHash marks as always_inline. Optimised builds keep those marks for speed.
inline_args = optimization_flag == '-Og' ? ['-DXXH_NO_INLINE_HINTS=1'] : []

xxhash_lib = static_library('xxhash', 'xxhash.c', c_args: ['-w', inline_args], pic: true, override_options: ['werror=false'])
xxhash_dep = declare_dependency(link_with: xxhash_lib, include_directories: include_directories('.', is_system: true))
