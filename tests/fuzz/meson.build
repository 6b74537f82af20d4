# One program per parser. ./dev fuzz builds them with libFuzzer; in other builds they are tests that run the corpus and
# random mutations of it. A target, its source and its corpus share a name.
fuzz_targets = {
  'address': norikv_util_dep,
  'command_line': [norikv_public_dep, fmt_dep],
  'proxy': norikv_tcp_dep,
  'reply': [norikv_wire_dep, proto_dep],
  'request': [norikv_wire_dep, proto_dep],
  'status': norikv_core_dep,
  'token_file': norikv_util_dep,
  'trace_context': norikv_util_dep,
  'url': norikv_util_dep,
  'view': [norikv_wire_dep, proto_dep],
}
# A build without the command must not need its JSON library.
if cli_enabled or fuzz_enabled
  fuzz_targets += {'entry_file': [norikv_public_dep, fmt_dep, dependency('nlohmann_json', include_type: 'system')]}
endif
if h2_enabled
  fuzz_targets += {'h2_receive': [norikv_h2_dep, proto_dep], 'tunnel': norikv_h2_dep}
endif

# Only the command's parsers, which need neither CLI11 nor the test cluster.
fuzz_sources = {'command_line': files('../../src/cli/arguments/parse.cpp')}
fuzz_sources += {'url': url_parser_sources}
fuzz_sources += {'entry_file': files('../../src/cli/arguments/parse.cpp', '../../src/cli/input/entry_reader.cpp',
  '../../src/cli/input/dialect_check.cpp',
  '../../src/cli/input/fields.cpp', '../../src/cli/input/json_object.cpp', '../../src/cli/input/json_reader.cpp',
  '../../src/cli/input/row.cpp', '../../src/cli/input/table_layout.cpp', '../../src/cli/input/text.cpp')}

# Runs a target without libFuzzer.
fuzz_replay = static_library('fuzz_replay', 'replay.cpp', build_by_default: false,
  include_directories: [public_include, source_include, include_directories('..')], override_options: target_options)

foreach name, dependencies : fuzz_targets
  target = executable(name + '_fuzz', name + '.cpp', fuzz_sources.get(name, []),
    include_directories: [public_include, source_include, include_directories('..')], build_by_default: false,
    cpp_args: fuzz_enabled ? ['-fsanitize=fuzzer'] : [], link_args: fuzz_enabled ? ['-fsanitize=fuzzer'] : [],
    link_with: fuzz_enabled ? [] : fuzz_replay, dependencies: dependencies,
    override_options: fuzz_enabled ? target_options : test_options)
  if not fuzz_enabled
    test('fuzz - ' + name, target, args: meson.current_source_dir() / 'corpus' / name, suite: 'fuzz')
  endif
endforeach
