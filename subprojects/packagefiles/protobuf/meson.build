project('protobuf', 'cpp', version: '3.21.12', license: 'BSD-3-Clause', meson_version: '>=1.0.0',
  default_options: ['cpp_std=c++17', 'warning_level=0'])

# The runtime is a shared library by default, because two copies of it must not meet in a process.
lite = [
  'any_lite', 'arena', 'arenastring', 'arenaz_sampler', 'extension_set', 'generated_enum_util',
  'generated_message_tctable_lite', 'generated_message_util', 'implicit_weak_message', 'inlined_string_field',
  'io/coded_stream', 'io/io_win32', 'io/strtod', 'io/zero_copy_stream', 'io/zero_copy_stream_impl',
  'io/zero_copy_stream_impl_lite', 'map', 'message_lite', 'parse_context', 'repeated_field', 'repeated_ptr_field',
  'stubs/bytestream', 'stubs/common', 'stubs/int128', 'stubs/status', 'stubs/statusor', 'stubs/stringpiece',
  'stubs/stringprintf', 'stubs/structurally_valid', 'stubs/strutil', 'stubs/time', 'wire_format_lite',
]
full = [
  'any', 'any.pb', 'api.pb', 'compiler/importer', 'compiler/parser', 'descriptor', 'descriptor.pb', 'descriptor_database',
  'duration.pb', 'dynamic_message', 'empty.pb', 'extension_set_heavy', 'field_mask.pb', 'generated_message_bases',
  'generated_message_reflection', 'generated_message_tctable_full', 'io/gzip_stream', 'io/printer', 'io/tokenizer', 'map_field',
  'message', 'reflection_ops', 'service', 'source_context.pb', 'struct.pb', 'stubs/substitute', 'text_format', 'timestamp.pb',
  'type.pb', 'unknown_field_set', 'util/delimited_message_util', 'util/field_comparator', 'util/field_mask_util',
  'util/internal/datapiece', 'util/internal/default_value_objectwriter', 'util/internal/error_listener',
  'util/internal/field_mask_utility', 'util/internal/json_escaping', 'util/internal/json_objectwriter',
  'util/internal/json_stream_parser', 'util/internal/object_writer', 'util/internal/proto_writer',
  'util/internal/protostream_objectsource', 'util/internal/protostream_objectwriter', 'util/internal/type_info',
  'util/internal/utility', 'util/json_util', 'util/message_differencer', 'util/time_util', 'util/type_resolver_util',
  'wire_format', 'wrappers.pb',
]
compiler = [
  'compiler/code_generator', 'compiler/command_line_interface', 'compiler/cpp/enum', 'compiler/cpp/enum_field',
  'compiler/cpp/extension', 'compiler/cpp/field', 'compiler/cpp/file', 'compiler/cpp/generator', 'compiler/cpp/helpers',
  'compiler/cpp/map_field', 'compiler/cpp/message', 'compiler/cpp/message_field', 'compiler/cpp/padding_optimizer',
  'compiler/cpp/parse_function_generator', 'compiler/cpp/primitive_field', 'compiler/cpp/service', 'compiler/cpp/string_field',
  'compiler/csharp/csharp_doc_comment', 'compiler/csharp/csharp_enum', 'compiler/csharp/csharp_enum_field',
  'compiler/csharp/csharp_field_base', 'compiler/csharp/csharp_generator', 'compiler/csharp/csharp_helpers',
  'compiler/csharp/csharp_map_field', 'compiler/csharp/csharp_message', 'compiler/csharp/csharp_message_field',
  'compiler/csharp/csharp_primitive_field', 'compiler/csharp/csharp_reflection_class',
  'compiler/csharp/csharp_repeated_enum_field', 'compiler/csharp/csharp_repeated_message_field',
  'compiler/csharp/csharp_repeated_primitive_field', 'compiler/csharp/csharp_source_generator_base',
  'compiler/csharp/csharp_wrapper_field', 'compiler/java/context', 'compiler/java/doc_comment', 'compiler/java/enum',
  'compiler/java/enum_field', 'compiler/java/enum_field_lite', 'compiler/java/enum_lite', 'compiler/java/extension',
  'compiler/java/extension_lite', 'compiler/java/field', 'compiler/java/file', 'compiler/java/generator',
  'compiler/java/generator_factory', 'compiler/java/helpers', 'compiler/java/kotlin_generator', 'compiler/java/map_field',
  'compiler/java/map_field_lite', 'compiler/java/message', 'compiler/java/message_builder',
  'compiler/java/message_builder_lite', 'compiler/java/message_field', 'compiler/java/message_field_lite',
  'compiler/java/message_lite', 'compiler/java/name_resolver', 'compiler/java/primitive_field',
  'compiler/java/primitive_field_lite', 'compiler/java/service', 'compiler/java/shared_code_generator',
  'compiler/java/string_field', 'compiler/java/string_field_lite', 'compiler/objectivec/objectivec_enum',
  'compiler/objectivec/objectivec_enum_field', 'compiler/objectivec/objectivec_extension',
  'compiler/objectivec/objectivec_field', 'compiler/objectivec/objectivec_file', 'compiler/objectivec/objectivec_generator',
  'compiler/objectivec/objectivec_helpers', 'compiler/objectivec/objectivec_map_field',
  'compiler/objectivec/objectivec_message', 'compiler/objectivec/objectivec_message_field',
  'compiler/objectivec/objectivec_oneof', 'compiler/objectivec/objectivec_primitive_field', 'compiler/php/php_generator',
  'compiler/plugin', 'compiler/plugin.pb', 'compiler/python/generator', 'compiler/python/helpers',
  'compiler/python/pyi_generator', 'compiler/ruby/ruby_generator', 'compiler/subprocess', 'compiler/zip_writer',
]

lite_files = []
foreach name : lite
  lite_files += files('src/google/protobuf/' + name + '.cc')
endforeach
full_files = []
foreach name : full
  full_files += files('src/google/protobuf/' + name + '.cc')
endforeach
compiler_files = []
foreach name : compiler
  compiler_files += files('src/google/protobuf/' + name + '.cc')
endforeach

protobuf_include = include_directories('src', is_system: true)
options = {'include_directories': protobuf_include, 'dependencies': dependency('threads'), 'cpp_args': ['-DHAVE_PTHREAD', '-w'],
           'gnu_symbol_visibility': 'default', 'override_options': ['werror=false', 'unity=off']}
runtime_options = options + {'version': '32.0.12', 'soversion': '32', 'install': true}

protobuf_lib = library('protobuf', lite_files, full_files, kwargs: runtime_options)
protobuf_dep = declare_dependency(link_with: protobuf_lib, include_directories: protobuf_include, dependencies: dependency('threads'))
lite_lib = library('protobuf-lite', objects: protobuf_lib.extract_objects(lite_files), kwargs: runtime_options)
lite_dep = declare_dependency(link_with: lite_lib, include_directories: protobuf_include, dependencies: dependency('threads'))
# Only the build needs the compiler, and an installed one could hide the system's. Its library is static, so that a parent can
# still install a plugin of its own.
protoc_lib = static_library('protoc', compiler_files, link_with: protobuf_lib, kwargs: options, pic: true, build_by_default: false)
protoc_dep = declare_dependency(link_with: protoc_lib, dependencies: protobuf_dep)
# A cross build can't run what it compiles, and takes the installed protoc, which must have this version.
if not meson.is_cross_build()
  protoc_program = executable('protoc', 'src/google/protobuf/compiler/main.cc', cpp_args: '-w', dependencies: protoc_dep,
    override_options: options['override_options'], build_by_default: false)
  meson.override_find_program('protoc', protoc_program)
endif
