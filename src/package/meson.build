# The installed libraries: the layers are linked whole, and only the public API is exported (tests/build/exports.py).
# norikv-testing has a hidden copy of platform, util, public and wire, so it needs no internal symbol of norikv and may come from a
# different build. A process may contain the lite proto twice (tests/build/two_copies).
# nodelete: gRPC's threads and OpenSSL's clean-up outlive the last client, so a dlclose must not unmap the code that they
# run. That includes a plug-in into which the static library is linked.
nodelete = for_windows ? [] : cpp.get_supported_link_arguments('-Wl,-z,nodelete')
norikv_map = meson.current_source_dir() / 'norikv.map'
norikv_testing_map = meson.current_source_dir() / 'norikv-testing.map'
norikv_prometheus_map = meson.current_source_dir() / 'norikv-prometheus.map'
has_maps = not for_windows and cpp.has_link_argument('-Wl,--version-script=' + norikv_map)

# It compiles nothing, but Meson writes its include folders into norikv-uninstalled.pc.
norikv_library = library('norikv', include_directories: public_include,
  link_whole: [norikv_platform, norikv_util, norikv_public, norikv_wire, norikv_core, norikv_flow, norikv_watch, norikv_loop, norikv_tls, grpc_enabled ? [norikv_grpc] : [],
               h2_enabled ? [norikv_h2] : [], norikv_client, norikv_connect, norikv_url],
  link_args: nodelete + (has_maps ? ['-Wl,--version-script=' + norikv_map] : []), link_depends: norikv_map,
  dependencies: [uv_dep, grpc_enabled ? grpc_dep : [], openssl_dep, nghttp2_dep, zlib_dep, protobuf_dep, xxhash_dep, fmt_dep, threads_dep,
                 platform_deps, expected_bundled ? expected_dep : []],
  version: meson.project_version(), soversion: soversion, install: true, override_options: target_options)
# A program that gives a client its loop calls libuv itself.
norikv_dep = declare_dependency(link_with: norikv_library, include_directories: public_include, dependencies: [uv_dep, expected_dep],
  link_args: get_option('default_library') == 'static' ? nodelete : [])
meson.override_dependency('norikv', norikv_dep)

# A parent project needs norikv-testing only for its tests, so a subproject does not install it.
install_testing = testing_enabled and not meson.is_subproject()
if testing_enabled
  norikv_testing_library = library('norikv-testing',
    link_whole: [norikv_platform, norikv_util, norikv_public, norikv_wire, norikv_tls, norikv_testing],
    link_args: nodelete + (has_maps ? ['-Wl,--version-script=' + norikv_testing_map] : []), link_depends: norikv_testing_map,
    dependencies: [uv_dep, grpc_dep, openssl_dep, protobuf_dep, xxhash_dep, fmt_dep, platform_deps],
    version: meson.project_version(), soversion: soversion,
    install: install_testing, build_by_default: install_testing, override_options: target_options)
  norikv_testing_package_dep = declare_dependency(link_with: norikv_testing_library, dependencies: norikv_dep)
  meson.override_dependency('norikv-testing', norikv_testing_package_dep)
endif

# Not linked whole against norikv's layers: it is a user of the public API.
install_prometheus = prometheus_enabled and not meson.is_subproject()
if prometheus_enabled
  norikv_prometheus_library = library('norikv-prometheus', link_whole: norikv_prometheus,
    link_args: nodelete + (has_maps ? ['-Wl,--version-script=' + norikv_prometheus_map] : []),
    link_depends: norikv_prometheus_map, dependencies: [norikv_dep, prometheus_dep],
    version: meson.project_version(), soversion: soversion,
    install: install_prometheus, build_by_default: install_prometheus, override_options: target_options)
  norikv_prometheus_package_dep = declare_dependency(link_with: norikv_prometheus_library,
    dependencies: [norikv_dep, prometheus_dep])
  meson.override_dependency('norikv-prometheus', norikv_prometheus_package_dep)
endif

expected_in_prefix = expected_dep.type_name() != 'internal'
bundled_cflags = expected_bundled ? ['-I${includedir}/' + bundled_include] : []
pkg.generate(norikv_library, name: 'norikv', description: 'Client of NoriKV, a sharded, replicated key-value store',
  requires: uv_dep.type_name() == 'pkgconfig' ? ['libuv >= 1.44'] : [],
  libraries: [uv_dep.type_name() == 'pkgconfig' ? [] : ['-luv'], expected_in_prefix ? expected_dep : []],
  libraries_private: nodelete, extra_cflags: bundled_cflags)
if install_testing
  pkg.generate(norikv_testing_library, name: 'norikv-testing', description: 'An ephemeral NoriKV cluster for tests',
    requires: norikv_library)
endif
if install_prometheus
  pkg.generate(norikv_prometheus_library, name: 'norikv-prometheus', description: 'Metrics of NoriKV clients for prometheus-cpp',
    requires: [norikv_library, 'prometheus-cpp-core >= 1.0'])
endif

# The CMake package. Meson chooses lib64 on a Debian without dpkg-dev, where CMake does not look; CMake always searches lib.
cmake_dir = (get_option('libdir') == 'lib64' ? 'lib' : get_option('libdir')) / 'cmake' / 'norikv'
# The package finds its base folder by a relative path, so that folder can be moved, or staged with DESTDIR. The base is the
# prefix, or the root if the package is outside the prefix. An includedir outside the base stays an absolute path. Meson has
# already made the folders inside the prefix relative.
base_is_root = fs.is_absolute(cmake_dir)
base_from_config = []
foreach part : cmake_dir.split('/')
  base_from_config += part == '' ? [] : ['..']
endforeach
from_base = {}
foreach name : ['includedir', 'libdir']
  from_base += {name: base_is_root ? '.' + (get_option('prefix') / get_option(name)) : get_option(name)}
endforeach
grpc_link_args = private_link_args.get('grpc', [])
# The arguments of norikv_record_copy for each library of which a program must not have two versions.
copies = ['"protobuf;USER;norikv::norikv;VERSION;@0@"'.format(protobuf_dep.version())]
if grpc_dep.found()
  copies += '"grpc;USER;norikv::@0@;VERSION;@1@"'.format(grpc_enabled ? 'norikv' : 'testing', grpc_dep.version())
endif
cmake_values = {
  'BASE': base_is_root ? '/' : get_option('prefix'),
  'BASE_FROM_CONFIG': '/'.join(base_from_config),
  'INCLUDEDIR': from_base['includedir'],
  'LIBDIR': from_base['libdir'],
  'BUNDLED_INCLUDE': expected_bundled ? bundled_include : '',
  'KIND': get_option('default_library') == 'static' ? 'STATIC' : 'SHARED',
  'NORIKV_FILE': fs.name(norikv_library.full_path()),
  'TESTING_FILE': install_testing ? fs.name(norikv_testing_library.full_path()) : '',
  'PROMETHEUS_FILE': install_prometheus ? fs.name(norikv_prometheus_library.full_path()) : '',
  'TRANSPORT_MODULES': ' '.join([protobuf_name, grpc_enabled ? ['grpc++'] : [], h2_enabled ? ['libnghttp2', 'zlib'] : []]),
  'TESTING_MODULES': install_testing and not grpc_enabled ? 'grpc++' : '',
  'EXPECTED_MODULE': expected_in_prefix ? 'tl-expected' : '',
  'NORIKV_LINK_ARGS': ';'.join([grpc_enabled ? grpc_link_args : [], private_link_args.get('protobuf', []),
                                private_link_args.get('openssl', [])]),
  'TESTING_LINK_ARGS': ';'.join(grpc_enabled ? [] : grpc_link_args),
  'COPIES': ' '.join(copies),
  'NODELETE': get_option('default_library') == 'static' ? ';'.join(nodelete) : '',
  'VERSION': meson.project_version(),
  'SOVERSION': soversion,
  'POINTER_SIZE': cpp.sizeof('void*').to_string(),
}
foreach name : ['norikv-config.cmake', 'norikv-config-version.cmake']
  configure_file(input: name + '.in', output: name, configuration: cmake_values, install_dir: cmake_dir, install_tag: 'devel')
endforeach
install_data('parent/libraries.cmake', 'parent/second-copies.cmake', install_dir: cmake_dir, install_tag: 'devel')

# What the CMakeLists.txt at the root must know of this build.
configure_file(input: 'meson-facts.cmake.in', output: 'meson-facts.cmake', configuration: cmake_values + {
  'BUNDLED_INCLUDE': expected_bundled ? expected_project.get_variable('expected_include_path') : ''})
