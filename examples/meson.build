# The examples link like a user's program: they look up norikv and norikv-testing by dependency name.
norikv_user_dep = dependency('norikv')
norikv_testing_user_dep = testing_enabled ? dependency('norikv-testing') : dependency('', required: false)

example_programs = {
  'hello': [norikv_user_dep],
  'quickstart': [norikv_user_dep],
  'feature_flags': [norikv_user_dep],
  'coroutines': [norikv_user_dep, norikv_testing_user_dep],
  'futures': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'blocking': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'many_writes': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'borrowed_loop': [norikv_user_dep, norikv_testing_user_dep],
  'own_thread': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'compare_and_swap': [norikv_user_dep, norikv_testing_user_dep],
  'claim_jobs': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'config_reload': [norikv_user_dep, norikv_testing_user_dep],
  'expiry': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'members': [norikv_user_dep, norikv_testing_user_dep],
  'alerts': [norikv_user_dep, norikv_testing_user_dep],
  'topology_watch': [norikv_user_dep, norikv_testing_user_dep],
  'back_pressure': [norikv_user_dep, norikv_testing_user_dep],
  'vector_search': [norikv_user_dep, norikv_testing_user_dep],
  'error_handling': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'faults': [norikv_user_dep, norikv_testing_user_dep, threads_dep],
  'shutdown': [norikv_user_dep, norikv_testing_user_dep],
}
if prometheus_enabled
  prometheus_pull_dep = dependency('prometheus-cpp-pull', required: false, allow_fallback: false)
  if prometheus_pull_dep.found()
    example_programs += {'metrics': [dependency('norikv-prometheus'), norikv_testing_user_dep, prometheus_pull_dep]}
  endif
endif
glib_dep = dependency('glib-2.0', required: false, allow_fallback: false, include_type: 'system')
if glib_dep.found()
  example_programs += {'glib_loop': [norikv_user_dep, norikv_testing_user_dep, glib_dep]}
endif
otel_trace_dep = dependency('opentelemetry_trace', required: false, allow_fallback: false, include_type: 'system')
otel_stdout_dep = dependency('opentelemetry_exporter_ostream_span', required: false, allow_fallback: false, include_type: 'system')
if otel_trace_dep.found() and otel_stdout_dep.found()
  example_programs += {'tracing': [norikv_user_dep, norikv_testing_user_dep, threads_dep, otel_trace_dep, otel_stdout_dep]}
endif
# They spend their time in the library, and compile faster without optimisation.
example_options = target_options + ['optimization=0']
examples = {}
foreach name, needed : example_programs
  # All others start a cluster of norikv-testing.
  if testing_enabled or name in ['hello', 'quickstart', 'feature_flags']
    examples += {name: executable('example_' + name, name + '.cpp', dependencies: needed, override_options: example_options)}
  endif
endforeach

# http_service/meson.build is a project of its own.
llhttp_dep = dependency('libllhttp', required: false, allow_fallback: false)
http_parser_dep = llhttp_dep.found() ? declare_dependency(dependencies: llhttp_dep, compile_args: '-DWITH_LLHTTP') : llhttp_dep
# The compiler is asked directly, because Meson would remember a failed has_header or find_library after the package has
# been installed.
if not llhttp_dep.found() and not for_windows and run_command(cpp.cmd_array(), get_option('cpp_args'), '-E', '-xc++',
    '-include', 'http_parser.h', '/dev/null', check: false).returncode() == 0
  http_parser_dep = cpp.find_library('http_parser', required: false)
endif
if http_parser_dep.found() and not for_windows
  http_service_parts = static_library('http_service_parts',
    'http_service/http_connection.cpp', 'http_service/http_server.cpp', 'http_service/request_parser.cpp',
    'http_service/service.cpp', dependencies: [norikv_user_dep, http_parser_dep], override_options: example_options)
  examples += {'http_service': executable('example_http_service', 'http_service/main.cpp', link_with: http_service_parts,
    dependencies: norikv_user_dep, override_options: example_options)}
endif

if testing_enabled
  norikv_demo = executable('norikv-demo', 'demo.cpp', dependencies: [norikv_user_dep, norikv_testing_user_dep],
    override_options: example_options)
endif
