# The add-on of an ordinary build links libnorikv.so. `./dev node` runs the same tests with the one that is published.
test('node', python, args: [files('node_test.py'), norikv_command, meson.project_build_root() / 'node'] + (node_enabled ? [node_addon] : []),
  suite: ['node', 'build'], timeout: 600, priority: 1)
