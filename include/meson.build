install_subdir('norikv', install_dir: get_option('includedir'), exclude_directories: ['testing'],
  exclude_files: prometheus_enabled and not meson.is_subproject() ? [] : ['prometheus.hpp'])
if testing_enabled and not meson.is_subproject()
  install_subdir('norikv/testing', install_dir: get_option('includedir') / 'norikv')
endif

# If the system lacks tl-expected, install the bundled copy; norikv.pc and the CMake package add its directory.
bundled_include = 'norikv-bundled'
if expected_bundled
  install_headers(expected_project.get_variable('expected_header'), subdir: bundled_include / 'tl')
endif
