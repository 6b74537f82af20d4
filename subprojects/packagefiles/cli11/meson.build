# Debian's archive, which `./dev platforms wraps` builds, lacks CLI11's own file.
project('CLI11', 'cpp', version: '2.6.1', license: 'BSD-3-Clause', meson_version: '>=1.0.0')

CLI11_dep = declare_dependency(include_directories: include_directories('include', is_system: true))
