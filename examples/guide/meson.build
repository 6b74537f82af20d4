project('collector', 'cpp', default_options: ['cpp_std=c++20'])

needs = [dependency('norikv'), dependency('libuv')]
executable('collector', 'main.cpp', dependencies: needs)
test('collector', executable('collector_test', 'collector_test.cpp',
  dependencies: needs + dependency('norikv-testing')))
