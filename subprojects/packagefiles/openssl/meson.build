project('openssl', 'c', version: '3.5.10', license: 'Apache-2.0', meson_version: '>=1.0.0')

# OpenSSL's own build makes the libraries, because it generates headers and assembly code for each target.
perl = find_program('perl', native: true)
make = find_program('make', native: true)
cc = meson.get_compiler('c')
targets = {'linux-x86_64': 'linux-x86_64', 'linux-aarch64': 'linux-aarch64',
           'darwin-x86_64': 'darwin64-x86_64-cc', 'darwin-aarch64': 'darwin64-arm64-cc'}
target = targets.get(host_machine.system() + '-' + host_machine.cpu_family(), '')
assert(target != '', 'this build of OpenSSL is for Linux and macOS on x86-64 and arm64')
flags = ['-fPIC', '-w'] + (get_option('optimization') == 'plain' ? [] : ['-O' + get_option('optimization')]) + get_option('c_args')
# Make gives the compiler and its flags to a shell, and they may name a path with a space.
variables = []
foreach name, words : {'CC': cc.cmd_array(), 'CFLAGS': flags}
  quoted = []
  foreach word : words
    quoted += word.contains(' ') ? '\'' + word + '\'' : word
  endforeach
  variables += name + '=' + ' '.join(quoted)
endforeach

# Configure makes everything out of date, so it runs only when its arguments have changed. The libraries depend on them too.
# It writes the path of the sources into the Makefile without quotes, so it gets a copy whose relative path has no space.
configure = '''
set -e
cd "$0"
sources=$1
shift
[ "$(cat arguments 2>/dev/null)" != "$*" ] || exit 0
[ ! -f arguments ] || make clean
rm -rf arguments source
cp -RH "$sources" source
"$@"
make build_generated
printf %s "$*" >arguments
'''
# Each shared library gets its own copy of OpenSSL, and the client can turn off the exit handler only in its own. In gRPC's copy
# that handler would free memory that a connecting thread still uses.
arguments = [perl.full_path(), 'source/Configure', target,
  'no-shared', 'no-module', 'no-tests', 'no-atexit', '--openssldir=' + get_option('openssldir'), get_option('configure'),
  variables]
run_command('sh', '-c', configure, meson.current_build_dir(), meson.current_source_dir(), arguments, check: true)
arguments_file = configure_file(output: 'arguments.h', configuration: {'ARGUMENTS': ' '.join(arguments)})

jobs = run_command('getconf', '_NPROCESSORS_ONLN', check: true).stdout().strip()
libraries = custom_target('openssl', output: ['libssl.a', 'libcrypto.a'], depend_files: arguments_file,
  command: [make, '-s', '-j', jobs, '-C', '@OUTDIR@', 'libssl.a', 'libcrypto.a'])
# Users wait for this header. As sources, the archives themselves would be added to every static library.
built = custom_target('openssl_built', input: libraries, output: 'built.h', command: ['touch', '@OUTPUT@'])
openssl_dep = declare_dependency(sources: built, include_directories: include_directories('include', is_system: true),
  link_args: [libraries[0].full_path(), libraries[1].full_path()],
  dependencies: [dependency('threads'), cc.find_library('dl', required: false)])
