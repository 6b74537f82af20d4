# Uses only the public API. Targets that link this library add norikv themselves.
norikv_prometheus = static_library('norikv_prometheus',
  files('exporter.cpp', 'families.cpp', 'recorder.cpp', 'state.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true, build_by_default: false,
  dependencies: prometheus_dep, override_options: layer_options)
norikv_prometheus_dep = declare_dependency(link_with: norikv_prometheus, include_directories: [public_include, source_include],
  dependencies: prometheus_dep)
