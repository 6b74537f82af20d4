project('http_service', 'cpp', default_options: ['cpp_std=c++20'])

subproject('norikv')
needs = [dependency('norikv'), dependency('libuv')]
parser = dependency('libllhttp', required: false)
if parser.found()
  add_project_arguments('-DWITH_LLHTTP', language: 'cpp')
else
  parser = meson.get_compiler('cpp').find_library('http_parser')
endif
executable('http_service', 'main.cpp', 'service.cpp', 'http_server.cpp', 'http_connection.cpp',
  'request_parser.cpp', dependencies: needs + parser)

testing = dependency('norikv-testing', required: false)
if testing.found()
  test('service', executable('service_test', 'service_test.cpp', 'service.cpp',
    dependencies: needs + testing))
endif
