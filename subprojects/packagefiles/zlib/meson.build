project('zlib', 'c', version: '1.3.2', license: 'Zlib', meson_version: '>=1.0.0')

zlib_lib = static_library('z',
  files('adler32.c', 'compress.c', 'crc32.c', 'deflate.c', 'gzclose.c', 'gzlib.c', 'gzread.c', 'gzwrite.c', 'infback.c',
        'inffast.c', 'inflate.c', 'inftrees.c', 'trees.c', 'uncompr.c', 'zutil.c'),
  c_args: ['-DZ_HAVE_UNISTD_H', '-w'], pic: true, override_options: ['c_std=gnu11', 'werror=false', 'unity=off'])
zlib_dep = declare_dependency(link_with: zlib_lib, include_directories: include_directories('.', is_system: true))
