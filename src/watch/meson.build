norikv_watch_sources = files('availability.cpp', 'byte_window.cpp', 'key_set.cpp', 'key_state.cpp', 'poller.cpp')
norikv_watch = static_library('norikv_watch', norikv_watch_sources,
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: [norikv_util_dep], override_options: layer_options)
norikv_watch_dep = declare_dependency(link_with: norikv_watch, dependencies: [norikv_util_dep])
