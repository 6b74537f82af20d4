url_parser_sources = files('mistakes.cpp', 'parameters.cpp', 'parse.cpp')
norikv_url = static_library('norikv_url', url_parser_sources, files('token_file.cpp', 'url.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true,
  dependencies: norikv_client_dep, override_options: layer_options)
norikv_url_dep = declare_dependency(link_with: norikv_url, dependencies: norikv_client_dep)
