# Tests that this configuration does not build count as skipped. A row has: whether they are built, the names under which
# they are reported, their suites, and the reason.
has_http_service = examples_enabled and 'http_service' in examples
no_http_service = 'the example http_service needs ' + (examples_enabled ? 'llhttp or http-parser' : option_prefix + 'examples=enabled')
without_sanitizer = get_option('b_sanitize') == 'none'
optional_tests = [
  [testing_enabled, ['client'], ['library'], 'all tests that start a server need norikv-testing'],
  [h2_enabled, ['client over h2', 'look-ups'], ['library'],
   f'all tests of the transport h2 need nghttp2, zlib and @option_prefix@h2=enabled'],
  [host_machine.system() != 'darwin', ['loop'], ['library'], 'the linker of macOS has no --wrap'],
  [cli_enabled, ['cli'], ['cli'], f'all tests that run the command need @option_prefix@cli=enabled'],
  [examples_enabled, ['examples', 'documents', 'recipes'], ['examples'], f'they need @option_prefix@examples=enabled'],
  [has_http_service, ['HTTP service', 'handlers of the HTTP service'], ['examples'], no_http_service],
  [has_http_service, ['real service over grpc', 'real service over h2'], ['real', 'long'], no_http_service],
  [examples_enabled and has_asio, ['Asio adapter'], ['examples'],
   f'it needs @option_prefix@examples=enabled, and an Asio that has coroutines with this compiler'],
  [prometheus_enabled, ['prometheus'], [], f'it needs prometheus-cpp and @option_prefix@prometheus=enabled'],
  [host_machine.system() == 'linux', ['start script', 'start script safety', 'start script damage'], ['deploy'], 'the script needs Linux'],
  [without_sanitizer, ['exits', 'poll of macos'], [], 'they do not work with a sanitizer'],
  [without_sanitizer and host_machine.system() == 'linux', ['signals'], [], 'it needs Linux and no sanitizer'],
  [get_option('b_sanitize') in ['none', 'undefined'], ['limits'], [], 'this sanitizer needs threads and descriptors of its own'],
  [benchmarks_enabled, ['bench'], ['bench', 'long'],
   f'it needs @option_prefix@benchmarks=enabled, both transports and no sanitizer'],
  [get_option('default_library') != 'static', ['exports'], ['build'], 'it needs shared libraries'],
]

foreach row : optional_tests
  foreach name : row[0] ? [] : row[1]
    # Meson takes the exit code 77 for "skipped".
    test(name, find_program('sh'), args: ['-c', 'echo "skipped: not built: $0"; exit 77', row[3]], suite: row[2])
  endforeach
endforeach
