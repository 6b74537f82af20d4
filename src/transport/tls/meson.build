norikv_tls = static_library('norikv_tls', files('causes.cpp', 'certificates.cpp', 'lifetime.cpp', 'pem.cpp', 'roots.cpp'),
  include_directories: [public_include, source_include], cpp_args: layer_args, pic: true, dependencies: [norikv_util_dep, openssl_dep], override_options: layer_options)
norikv_tls_dep = declare_dependency(link_with: norikv_tls, include_directories: [public_include, source_include],
  dependencies: [norikv_util_dep, openssl_dep])
