# tests/real/start_script_test.py runs the script with the real programs.
if host_machine.system() == 'linux'
  test('start script', python, args: files('script_test.py'), suite: 'deploy', timeout: 120)
  test('start script safety', python, args: files('safety_test.py'), suite: 'deploy', timeout: 180)
  test('start script damage', python, args: files('damage_test.py'), suite: 'deploy', timeout: 360)
  # It installs its schema validators.
  test('deployment files', python, args: [files('files_test.py'), meson.current_build_dir()], suite: ['deploy', 'long'], timeout: 180)
endif
