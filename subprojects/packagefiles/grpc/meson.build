project('grpc', 'c', 'cpp', version: '1.51.1', license: 'Apache-2.0', meson_version: '>=1.0.0',
  default_options: ['cpp_std=c++17'])

cpp = meson.get_compiler('cpp')

# gRPC's own build file says which sources belong to a library.
cmake = import('fs').read('CMakeLists.txt')
sources = {}
foreach name : ['address_sorting', 'gpr', 'grpc', 'grpc++', 'upb']
  sources += {name: cmake.split('add_library(@0@\n'.format(name))[1].split(')')[0].split()}
endforeach

# re2 comes first, because its wrap needs a newer Abseil than gRPC does, and both must take the same one.
private_deps = [dependency('re2'), dependency('libcares'), dependency('openssl'), dependency('zlib'),
                host_machine.system() == 'darwin' ? dependency('appleframeworks', modules: 'CoreFoundation') : []]
absl_deps = []
foreach name : ['base', 'cord', 'flat_hash_map', 'flat_hash_set', 'hash', 'random_random', 'status', 'statusor', 'str_format',
                'strings', 'synchronization', 'time']
  absl_deps += dependency('absl_' + name, version: '>=20220623')
endforeach
public_deps = [absl_deps, dependency('threads')]

# Clang 19 and later refuse a construct in gRPC's headers, even with -w.
flags = ['-w'] + cpp.get_supported_arguments('-Wno-missing-template-arg-list-after-template-kw')

# Meson's release builds do not define NDEBUG, and gRPC's checks for its own developers are slow. But an Abseil without
# NDEBUG would report false deadlocks in a gRPC with it. And some release builds of Abseil can't be linked without NDEBUG.
if absl_deps[0].type_name() == 'internal'
  flags += absl_deps[0].get_variable('has_ndebug', default_value: '') == 'true' ? ['-DNDEBUG'] : []
elif not cpp.links('#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }', args: '-std=c++17',
    dependencies: absl_deps, name: 'Abseil without NDEBUG')
  public_deps += declare_dependency(compile_args: '-DNDEBUG')
endif

grpc_include = include_directories('include', is_system: true)
common_header = 'pch/common.h'
options = {
  'include_directories': [grpc_include, include_directories('src/core/ext/upb-generated', 'src/core/ext/upbdefs-generated',
    'third_party/address_sorting/include', 'third_party/upb', 'third_party/xxhash')],
  'c_args': flags,
  'cpp_args': flags + (get_option('b_pch') ? [] : ['-include', meson.current_source_dir() / common_header]),
  'cpp_pch': common_header,
  'gnu_symbol_visibility': 'default',
  # Its copies of these must not take the place of those that the program links. A parent's static Abseil is not hidden,
  # because gRPC's libraries must share its global state.
  'link_args': cpp.get_supported_link_arguments('-Wl,--exclude-libs,libssl.a:libcrypto.a:libz.a:libcares.a:libre2.a'),
  'override_options': ['c_std=gnu11', 'cpp_std=c++17', 'cpp_eh=default', 'cpp_rtti=true', 'werror=false', 'unity=off'],
  'install': true,
}

# Shared by default, because the client and the test cluster must use one copy.
grpc_lib = library('grpc', sources['gpr'], sources['grpc'], sources['upb'], sources['address_sorting'],
  dependencies: [public_deps, private_deps], kwargs: options)
grpc_dep = declare_dependency(link_with: grpc_lib, include_directories: grpc_include, dependencies: public_deps)

grpcpp_lib = library('grpc++', sources['grpc++'], dependencies: [grpc_dep, private_deps], kwargs: options)
grpcpp_dep = declare_dependency(link_with: grpcpp_lib, dependencies: grpc_dep)

protobuf_dep = dependency('protobuf', version: '>=3.21')
# A system's protobuf has no file of pkg-config for the compiler's library, and may come without that library.
if protobuf_dep.type_name() == 'internal'
  protoc_dep = dependency('protoc', required: false, allow_fallback: true)
else
  protoc_dep = cpp.find_library('protoc', required: false)
endif
# The generated stubs need protobuf 3, and a cross build can't run what it compiles.
if protoc_dep.found() and protobuf_dep.version().version_compare('<4') and not meson.is_cross_build()
  plugin = executable('grpc_cpp_plugin', 'src/compiler/cpp_plugin.cc', 'src/compiler/cpp_generator.cc', cpp_args: '-w',
    include_directories: grpc_include, dependencies: [protoc_dep, protobuf_dep], build_by_default: false,
    override_options: ['werror=false', 'unity=off'])
  meson.override_find_program('grpc_cpp_plugin', plugin)
endif
