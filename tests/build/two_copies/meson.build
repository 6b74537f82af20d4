if is_variable('norikv_testing_library')
  full_generated = custom_target('norikv_full_proto', depend_files: '../../../proto/norikv.proto',
    output: ['norikv.pb.h', 'norikv.pb.cc', 'norikv.grpc.pb.h', 'norikv.grpc.pb.cc'],
    command: [protoc_with_grpc, '--proto_path=' + meson.project_source_root() / 'proto', '--cpp_out=@OUTDIR@',
              '--grpc_out=@OUTDIR@', meson.project_source_root() / 'proto' / 'norikv.proto'])

  two_copies = executable('two_copies', 'two_copies.cpp', full_generated, include_directories: tests_include, build_by_default: false,
    override_options: target_options + ['warning_level=0', 'werror=false'],
    dependencies: [norikv_testing_package_dep, norikv_dep, grpc_dep, protobuf_full_dep, threads_dep])
  test('two copies of the proto', two_copies, suite: ['build', 'long'])
endif
