norikv_loop = static_library('norikv_loop', files('event_loop.cpp', 'loop_thread.cpp', 'mailbox.cpp', 'thread_time.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: [norikv_util_dep, uv_dep, threads_dep], override_options: layer_options)
norikv_loop_dep = declare_dependency(link_with: norikv_loop, include_directories: [public_include, source_include],
  dependencies: [norikv_util_dep, uv_dep, threads_dep])
