# The command links only to the public libraries, like any application. From src/util and src/platform it can use only inline code.

# `norikv serve` needs norikv-testing.
cli_dep = testing_enabled ? norikv_testing_package_dep : norikv_dep

# Reads files of entries, without I/O.
norikv_cli_input = static_library('norikv_cli_input',
  files('input/entry_reader.cpp', 'input/fields.cpp', 'input/json_object.cpp', 'input/json_reader.cpp', 'input/row.cpp',
        'input/dialect_check.cpp', 'input/key_list.cpp', 'input/table_layout.cpp', 'input/text.cpp'),
  include_directories: source_include, build_by_default: false, dependencies: [cli_dep, fmt_dep, json_dep],
  cpp_args: subproject_args, override_options: layer_options)

# The parts that unit tests link to.
norikv_cli_parts = static_library('norikv_cli_parts',
  files('arguments/arguments.cpp', 'arguments/completion.cpp', 'arguments/data_arguments.cpp', 'arguments/man_page.cpp',
        'arguments/manual_arguments.cpp',
        'arguments/help_page.cpp', 'arguments/options.cpp', 'arguments/parse.cpp', 'arguments/shield.cpp', 'arguments/suggestion.cpp',
        'arguments/token_file.cpp', 'commands/cluster_status.cpp', 'output/events.cpp', 'output/failure.cpp',
        'output/json.cpp', 'output/load_report.cpp', 'output/progress.cpp', 'output/status_report.cpp'),
  include_directories: source_include, build_by_default: false,
  dependencies: [cli_dep, cli11_dep, fmt_dep, json_dep], cpp_args: subproject_args, override_options: layer_options)
norikv_cli_parts_dep = declare_dependency(link_with: [norikv_cli_input, norikv_cli_parts], include_directories: source_include,
  dependencies: [cli_dep, fmt_dep])

# The rpath lets the command find its libraries under any install prefix.
libdir = get_option('libdir')
origin = host_machine.system() == 'darwin' ? '@loader_path' : '$ORIGIN'
norikv_command = executable('norikv',
  files('commands/bench_command.cpp', 'commands/connect.cpp', 'commands/data_commands.cpp', 'commands/load.cpp', 'main.cpp', 'commands/node_check.cpp', 'output/output.cpp',
        'commands/shard_command.cpp', 'commands/status_command.cpp', 'commands/stop.cpp', 'commands/watch_command.cpp',
        'commands/bulk_read.cpp', 'commands/bulk_write.cpp', 'commands/entry_file.cpp', 'commands/failed_file.cpp', 'commands/replacement.cpp',
        'commands/import_command.cpp',
        'commands/many_keys_commands.cpp', 'commands/verify_command.cpp', 'commands/warm_command.cpp', 'commands/work.cpp',
        'commands/warnings.cpp', 'commands/bench_keys.cpp', 'commands/disk_warning.cpp', 'commands/list_check.cpp',
        'commands/open_shards.cpp', 'commands/closing.cpp',
        testing_enabled ? 'commands/serve_command.cpp' : 'commands/no_serve_command.cpp'),
  dependencies: [norikv_cli_parts_dep, threads_dep], cpp_args: subproject_args, override_options: layer_options, install: true,
  install_rpath: fs.is_absolute(libdir) ? libdir : origin / '..' / libdir)

# The command prints these itself, which a cross build can't make it do.
command_texts = []
if meson.can_run_host_binaries()
  datadir = get_option('datadir')
  foreach text : [['norikv.1', ['man'], get_option('mandir') / 'man1', 'man'],
                  ['norikv.bash', ['completion', 'bash'], datadir / 'bash-completion' / 'completions', 'runtime'],
                  ['_norikv', ['completion', 'zsh'], datadir / 'zsh' / 'site-functions', 'runtime'],
                  ['norikv.fish', ['completion', 'fish'], datadir / 'fish' / 'vendor_completions.d', 'runtime']]
    command_texts += custom_target(output: text[0], command: [norikv_command, text[1]], capture: true, install: true,
      install_dir: text[2], install_tag: text[3])
  endforeach
endif
