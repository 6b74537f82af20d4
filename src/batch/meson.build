norikv_batch = static_library('norikv_batch', files('combiner.cpp', 'schedule.cpp', 'turns.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: [norikv_core_dep], override_options: layer_options)
norikv_batch_dep = declare_dependency(link_with: norikv_batch, dependencies: [norikv_core_dep])
