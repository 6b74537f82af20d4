project('nghttp2', 'c', version: '1.70.0', license: 'MIT', meson_version: '>=1.0.0')

sources = run_command('sh', '-c', 'echo lib/*.c', check: true).stdout().split()
nghttp2_include = include_directories('lib/includes', is_system: true)
nghttp2_lib = static_library('nghttp2', sources, include_directories: nghttp2_include, pic: true,
  c_args: ['-DHAVE_ARPA_INET_H', '-DHAVE_NETINET_IN_H', '-DHAVE_CLOCK_GETTIME', '-DHAVE_DECL_CLOCK_MONOTONIC', '-w'],
  override_options: ['c_std=gnu11', 'werror=false', 'unity=off'])
nghttp2_dep = declare_dependency(link_with: nghttp2_lib, include_directories: nghttp2_include)
