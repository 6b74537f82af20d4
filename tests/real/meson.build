# The scripts drive small users of the installed libraries. The suite `real` needs NORIKV_SERVER.
real_host = executable('host', 'host.cpp', build_by_default: false, override_options: test_options,
  dependencies: norikv_testing_package_dep)
real_caller = executable('caller', 'caller.cpp', build_by_default: false, override_options: test_options,
  dependencies: [norikv_dep, threads_dep])
real_delayed_caller = executable('delayed_caller', 'caller.cpp', 'slow_cancel.cpp', build_by_default: false,
  export_dynamic: true, override_options: test_options, dependencies: [norikv_dep, threads_dep, dependency('dl')])
real_recorder = executable('recorder', 'recorder.cpp', build_by_default: false, override_options: test_options,
  dependencies: [norikv_testing_package_dep, threads_dep])
real_one_get = executable('one_get', 'one_get.cpp', build_by_default: false, override_options: test_options,
  dependencies: [norikv_dep, uv_dep, threads_dep])
real_env = {'NORIKV_TEST_BUILD': meson.project_build_root()}
real_programs = [real_host, real_caller, norikv_command]

test('server', python, args: files('server_test.py'), env: real_env, depends: real_host, suite: 'testing', timeout: 60)
test('ledger', python, args: files('ledger_test.py'), suite: 'testing')

foreach transport : h2_enabled ? ['grpc', 'h2'] : ['grpc']
  over = real_env + {'NORIKV_TEST_TRANSPORT': transport}
  test('proxies over ' + transport, python, args: files('proxies_test.py'), env: over + {'NORIKV_TEST_IMITATION': '1'},
    depends: real_programs, suite: ['proxies', 'long'], timeout: 300)
  foreach part : ['conformance', 'writers', 'restarts', 'proxies']
    test('real @0@ over @1@'.format(part, transport), python, args: files(part + '_test.py'), env: over,
      depends: real_programs + (part == 'conformance' ? [conformance_tests] : []), suite: ['real', 'long'], timeout: 300)
  endforeach
  # Alone, because gRPC can send a reset before its request if its threads are short of CPU time.
  # It comes last, so that no parallel test has to wait for it.
  test('real resets over ' + transport, python, args: files('resets_test.py'), env: over, is_parallel: false,
    priority: -1, depends: real_programs, suite: ['real', 'long'], timeout: 300)
  test('real histories over ' + transport, python, args: files('histories_test.py'), env: over,
    depends: real_programs + real_recorder, suite: ['real', 'long'], timeout: 400)
endforeach
test('real command and Node', python, args: files('programs_test.py'),
  env: real_env + {'NORIKV_TEST_ADDON': node_enabled ? node_addon.full_path() : ''},
  depends: real_programs + (node_enabled ? [node_addon] : []), suite: ['real', 'long'], timeout: 300)
test('real replays', python, args: files('replays_test.py'),
  env: real_env + {'NORIKV_TEST_ADDON': node_enabled ? node_addon.full_path() : ''},
  depends: real_programs + real_one_get + (node_enabled ? [node_addon] : []), suite: ['real', 'long'], timeout: 300)
test('real several clients', python, args: files('several_clients_test.py'), env: real_env, depends: real_programs,
  suite: ['real', 'long'], timeout: 300)
test('real shard count', python, args: files('shards_test.py'), env: real_env, depends: real_programs,
  suite: ['real', 'long'], timeout: 400)
if h2_enabled and host_machine.system() == 'linux'
  test('real start script', python, args: files('start_script_test.py'), env: real_env, depends: real_programs,
    suite: ['real', 'long'], timeout: 900)
endif
test('real subscribers', python, args: files('subscribers_test.py'),
  env: real_env + {'NORIKV_TEST_TRANSPORTS': h2_enabled ? 'grpc h2' : 'grpc'}, depends: real_programs,
  suite: ['real', 'long'], timeout: 300)
test('real limits of Envoy', python, args: files('envoy_test.py'),
  env: real_env + {'NORIKV_TEST_TRANSPORTS': h2_enabled ? 'grpc h2' : 'grpc'}, depends: real_programs,
  suite: ['real', 'long'], timeout: 300)
if host_machine.system() == 'linux'
  test('real error pages', python, args: files('error_pages_test.py'),
    env: real_env + {'NORIKV_TEST_GRPC_VERSION': grpc_dep.version()}, depends: [real_host, real_delayed_caller],
    suite: ['real', 'long'], timeout: 300)
endif
# Alone: the nodes suspect a peer that needs half a second for an answer.
test('real members', python, args: files('members_test.py'), is_parallel: false,
  env: real_env + {'NORIKV_TEST_ADDON': node_enabled ? node_addon.full_path() : '',
                   'NORIKV_TEST_TRANSPORTS': h2_enabled ? 'grpc h2' : 'grpc'},
  depends: real_programs + (node_enabled ? [node_addon] : []), suite: ['real', 'long'], timeout: 300)
# Alone, because it measures milliseconds.
if examples_enabled and 'http_service' in examples and host_machine.system() == 'linux'
  foreach transport : h2_enabled ? ['grpc', 'h2'] : ['grpc']
    test('real service over ' + transport, python, args: files('service_test.py'), is_parallel: false,
      env: real_env + {'NORIKV_TEST_TRANSPORT': transport}, depends: [examples['http_service'], norikv_command],
      suite: ['real', 'long'], timeout: 300)
  endforeach
endif
