# A user's project that takes norikv from git, without gRPC.
project('consumer', 'cpp', meson_version: '>=1.0.0', default_options: ['cpp_std=c++20'])

subproject('norikv', default_options: ['grpc=disabled'])
executable('over_h2', 'over_h2.cpp', dependencies: dependency('norikv'))
