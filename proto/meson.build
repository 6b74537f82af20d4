# The lite runtime: several copies of this proto may then live in one process.
proto_generated = custom_target('norikv_proto',
  input: 'norikv.proto',
  output: ['norikv.pb.h', 'norikv.pb.cc'],
  command: [protoc, '--proto_path=@CURRENT_SOURCE_DIR@', '--cpp_out=lite:@OUTDIR@', '@INPUT@'])

proto_include = [include_directories('.'), cmake_include]

# Generated code is compiled on its own, without our warnings, and its headers count as system headers.
# A parent's own warnings and -Werror can reach the generated code as flags.
proto_args = meson.is_subproject() ? cpp.get_supported_arguments('-w') : []
# Exceptions pass through it. RTTI stays as a parent has set it, because the parent's protobuf may lack it.
proto_lib = static_library('norikv_proto_lite', proto_generated,
  include_directories: proto_include, gnu_symbol_visibility: 'inlineshidden', pic: true, cpp_args: proto_args,
  override_options: target_options + ['warning_level=0', 'werror=false', 'cpp_eh=default'],
  dependencies: [protobuf_dep])
proto_dep = declare_dependency(link_with: proto_lib, sources: proto_generated[0],
  include_directories: include_directories('.', is_system: true),
  dependencies: [protobuf_dep])

# The services' stubs, for tests and benchmarks; the client sends bytes and needs none.
if stubs_enabled
  # Meson builds a plug-in from the wrap first only if it is an argument of its own, so the shell joins it to the option.
  protoc_with_grpc = ['sh', '-c', 'exec "$@" --plugin=protoc-gen-grpc="$0"', grpc_cpp_plugin, protoc]
  grpc_generated = custom_target('norikv_grpc_proto',
    input: 'norikv.proto',
    output: ['norikv.grpc.pb.h', 'norikv.grpc.pb.cc'],
    command: [protoc_with_grpc, '--proto_path=@CURRENT_SOURCE_DIR@', '--grpc_out=@OUTDIR@', '@INPUT@'])
  proto_grpc_lib = static_library('norikv_proto_grpc', grpc_generated, proto_generated[0],
    include_directories: proto_include, gnu_symbol_visibility: 'inlineshidden', pic: true, cpp_args: proto_args,
    override_options: target_options + ['warning_level=0', 'werror=false'], build_by_default: false,
    dependencies: [protobuf_dep, grpc_dep])
  proto_grpc_dep = declare_dependency(link_with: proto_grpc_lib, sources: grpc_generated[0],
    dependencies: [proto_dep, grpc_dep])
endif
