# A project of yours: an application that uses norikv, and its test, which uses norikv-testing. It uses the installed
# libraries. To build them from the wrap file of README.md instead, add `subproject('norikv')` after `project()`.
project('guestbook', 'cpp', meson_version: '>=1.0.0', default_options: ['cpp_std=c++20'])

norikv = dependency('norikv', version: '>=0.1')
norikv_testing = dependency('norikv-testing', version: '>=0.1')
libuv = dependency('libuv')
# With Catch2 3 take catch2-with-main; version 2 has no library, guestbook_test.cpp defines its main function.
catch2 = dependency('catch2-with-main', required: false)
catch2_arguments = []
if not catch2.found()
  catch2 = dependency('catch2')
  catch2_arguments = '-DCATCH2_IS_A_HEADER'
endif

test('guestbook', executable('guestbook_test', 'guestbook_test.cpp', 'guestbook.cpp', cpp_args: catch2_arguments,
  dependencies: [norikv, norikv_testing, libuv, catch2]))
