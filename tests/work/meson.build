# The client's pure layers are compiled once more, so that they count their own work: the compiler makes each basic block
# call a function of counter.cpp.
counting_args = ['-fsanitize-coverage=trace-pc']
work_counter = static_library('work_counter', 'counter.cpp', include_directories: tests_include, build_by_default: false,
  override_options: target_options)
work_tests = executable('work_tests', 'work_test.cpp', 'full_client.cpp', '../support/session_script.cpp',
  '../support/assertions.cpp', norikv_core_sources, norikv_flow_sources, norikv_watch_sources,
  include_directories: [tests_include, public_include, source_include], cpp_args: layer_args + counting_args,
  link_with: work_counter, build_by_default: false, override_options: test_options,
  dependencies: [norikv_wire_dep, proto_dep, catch_dep])
test('work', nice, args: work_tests, suite: 'work', timeout: nice_timeout)
