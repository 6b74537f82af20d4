project('parent', 'cpp', default_options: ['cpp_std=c++20', 'werror=true'])

norikv_dep = dependency('norikv')
executable('client', 'client.cpp', dependencies: norikv_dep, install: true,
  install_rpath: get_option('prefix') / get_option('libdir'), link_args: '-Wl,--disable-new-dtags')
executable('exiting', 'exiting.cpp', dependencies: norikv_dep)

# A build without gRPC has no test cluster, and Meson would warn of that if it asked the subproject again.
testing_dep = dependency('norikv-testing', required: false, allow_fallback: false)
if testing_dep.found()
  executable('cluster', 'cluster.cpp', dependencies: testing_dep)
endif
