# The add-on of the Node package. It runs on Node's event loop, so it uses the libuv of the process that loads it.
node_program = find_program('node', native: true, required: get_option('node').disable_auto_if(meson.is_subproject()))
node_include = ''
if node_program.found()
  node_include = run_command(node_program, '-p', 'path.resolve(fs.realpathSync(process.execPath), "../../include/node")',
    check: true).stdout().strip()
endif
node_enabled = node_include != '' and fs.exists(node_include / 'node_api.h')
if node_program.found() and not node_enabled and get_option('node').enabled()
  error('Node has no headers in ' + node_include)
endif

if node_enabled
  node_map = meson.current_source_dir() / 'addon' / 'addon.map'
  # The tests copy the add-on, so it needs an absolute rpath. The published one links the library statically.
  node_rpath = get_option('default_library') == 'static' ? '' : meson.project_build_root() / 'src' / 'package'
  # Node has its own OpenSSL, nghttp2 and zlib, which must not replace those that are linked in. On macOS, symbols are
  # bound to their library anyway.
  node_link_args = []
  if host_machine.system() != 'darwin' and not for_windows
    node_link_args = ['-Wl,--version-script=' + node_map, '-Wl,--exclude-libs,ALL', '-Wl,-Bsymbolic']
  endif
  # A DLL has to name the file that has its imports (windows_libraries.sh). Linked first, it hides the static libuv.
  node_exe_dep = for_windows ? dependency('node-exe', required: get_option('node')) : declare_dependency()
  node_enabled = node_exe_dep.found()
endif

if node_enabled
  node_addon = shared_module('norikv_node',
    files('addon/client.cpp', 'addon/client_bulk.cpp', 'addon/client_states.cpp', 'addon/client_stats.cpp',
          'addon/client_vectors.cpp', 'addon/environment.cpp', 'addon/exit_wait.cpp',
          'addon/module.cpp', 'addon/options.cpp', 'addon/values.cpp'),
    name_prefix: '', name_suffix: 'node', build_by_default: false,
    cpp_args: ['-DNAPI_VERSION=8', '-isystem', node_include, subproject_args], gnu_symbol_visibility: 'hidden',
    link_with: norikv_library, build_rpath: node_rpath, include_directories: public_include, dependencies: node_exe_dep,
    link_args: nodelete + node_link_args, link_depends: node_map, override_options: target_options)
endif
