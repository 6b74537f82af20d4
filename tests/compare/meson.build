# `./dev compare` compiles the programs of this folder itself, once for each library.
test('compare', python, args: files('quick_test.py'), suite: 'build')
