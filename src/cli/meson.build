# The command links only to the public libraries, like any application. From src/util it can use only inline code.
cli11_dep = dependency('CLI11', 'cli11', version: '>=2.1')

# `norikv serve` needs norikv-testing.
cli_dep = testing_enabled ? norikv_testing_package_dep : norikv_dep

# The parts that unit tests link to.
norikv_cli_parts = static_library('norikv_cli_parts',
  files('arguments/arguments.cpp', 'arguments/options.cpp', 'arguments/parse.cpp', 'arguments/shield.cpp',
        'arguments/token_file.cpp', 'commands/cluster_status.cpp', 'output/events.cpp', 'output/failure.cpp',
        'output/json.cpp', 'output/load_report.cpp', 'output/status_report.cpp'),
  include_directories: source_include, build_by_default: false,
  dependencies: [cli_dep, cli11_dep, fmt_dep])
norikv_cli_parts_dep = declare_dependency(link_with: norikv_cli_parts, include_directories: source_include,
  dependencies: [cli_dep, fmt_dep])

# The rpath lets the command find its libraries under any install prefix.
libdir = get_option('libdir')
origin = host_machine.system() == 'darwin' ? '@loader_path' : '$ORIGIN'
norikv_command = executable('norikv',
  files('commands/bench_command.cpp', 'commands/connect.cpp', 'commands/data_commands.cpp', 'commands/load.cpp', 'main.cpp', 'commands/node_check.cpp', 'output/output.cpp',
        'commands/shard_command.cpp', 'commands/status_command.cpp', 'commands/stop.cpp', 'commands/watch_command.cpp',
        testing_enabled ? 'commands/serve_command.cpp' : 'commands/no_serve_command.cpp'),
  dependencies: [norikv_cli_parts_dep, threads_dep], install: true,
  install_rpath: fs.is_absolute(libdir) ? libdir : origin / '..' / libdir)
