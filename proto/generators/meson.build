# Finds `protoc` and `grpc_cpp_plugin`. Their output compiles only with libraries of the same version, and the programs that
# come first in the PATH may belong to another installation, such as conda's.

# A library in a prefix has its generator there. The prefix /usr does not prove that, because it may be inside a sysroot.
system_folder = '/usr/bin'
own_folders = {}
foreach name, prefix : library_prefixes
  if prefix not in ['', '/usr']
    own_folders += {name: prefix / 'bin'}
  endif
endforeach

# A wrap of a library overrides its programs too.
protoc = find_program(own_folders.get('protobuf', '') / 'protoc', 'protoc', native: true)
# Only the tests and the benchmarks use generated stubs. If the plugin were required, Meson would fetch a second gRPC for it.
stubs_enabled = false
if grpc_enabled
  grpc_cpp_plugin = find_program(own_folders.get('grpc', '') / 'grpc_cpp_plugin', 'grpc_cpp_plugin', required: false)
  stubs_enabled = grpc_cpp_plugin.found()
endif

# A parent's own protobuf may not state its true version. An installed archive only looks like such a dependency.
if protobuf_dep.type_name() == 'internal' and 'protobuf' not in private_link_args
  subdir_done()
endif
# A protoc that has yet to be compiled can't be asked for its version.
if protoc.full_path().startswith(meson.global_build_root() + '/') or not fs.is_file(protoc.full_path())
  subdir_done()
endif

# Protobuf writes a release such as 25.2 also as 25.2.0 and 4.25.2. Before 26, only its first number has to match.
numbers = protobuf_dep.version().replace('-', '.').split('.') + ['0', '0']
release = numbers[0].version_compare('<21') ? [numbers[1], numbers[2]] : [numbers[0], numbers[1]]
wanted = release[0].version_compare('<26') ? release[0] : '.'.join(release)

# A compiler with a sysroot may see another protobuf than pkg-config does. Then a protoc may match either, and none is replaced.
headers_have = '#include <google/protobuf/stubs/common.h>\nstatic_assert(GOOGLE_PROTOBUF_VERSION / 1000 % 1000 == @0@);'
with_protobuf = {'args': standard_flag, 'dependencies': protobuf_dep}
may_replace = cpp.compiles(headers_have.format(release[0]), kwargs: with_protobuf)

# The headers also differ from the stated version after an upgrade, because Meson keeps that version in its cache.
# Meson caches each check by its text too, so the text names the protoc. An upgraded protoc then gets a new check.
headers_match = headers_have + '\nstatic_assert(@0@ < 26 || GOOGLE_PROTOBUF_VERSION % 1000 == @1@);  // @2@'

candidates = {'found': protoc}
foreach folder : [own_folders.get('protobuf', system_folder), system_folder]
  if folder not in candidates and fs.is_file(folder / 'protoc')
    candidates += {folder: find_program(folder / 'protoc', native: true, required: false)}
  endif
endforeach
# Meson stops if it can't start a program, such as a script without a #! line. Ninja starts programs through a shell too.
# The shell gets only the program's path, so a command of several words in a machine file may report no version.
shell = build_machine.system() == 'windows' ? [] : ['/bin/sh', '-c', '"$0" "$@"']
versions = {}
matching = []
foreach place, program : candidates
  if not program.found()
    continue
  endif
  answer = run_command(shell, program, '--version', check: false)
  said = answer.stdout().split()
  if said.length() != 2 or said[0] != 'libprotoc'
    # This may be a wrapper script. It is kept if it runs, or if it is installed with the library.
    is_own = fs.parent(program.full_path()) == own_folders.get('protobuf', '')
    if place == 'found' and (answer.returncode() == 0 or is_own)
      matching += place
    endif
    continue
  endif
  versions += {place: said[1]}
  its_release = said[1].substring(said[1].startswith('3.') ? 2 : 0).split('-')[0]
  its_numbers = its_release.split('.') + ['0']
  if (its_release + '.').startswith(wanted + '.')
    matching += place
  elif cpp.compiles(headers_match.format(its_numbers[0], its_numbers[1], program.full_path()), kwargs: with_protobuf)
    matching += place
  endif
endforeach

# A parent's override and a machine file must come before a folder. Older versions of Meson search `dirs` only after the PATH,
# and newer ones take an absolute path before they read the machine file.
dirs_precede_path = meson.version().version_compare('>=1.8')

first_path = protoc.full_path()
if may_replace and matching != [] and 'found' not in matching
  if meson.has_external_property('norikv_cmake_parent')
    # This machine file is ours, and names whichever protoc CMake has found first.
    protoc = candidates[matching[0]]
  else
    protoc = find_program(dirs_precede_path ? [] : matching[0] / 'protoc', 'protoc', dirs: matching[0], native: true)
  endif
endif
# ./dev and CMake hide Meson's output, and recognise this warning by its first word.
if protoc.full_path() == first_path and 'found' in versions and 'found' not in matching
  warning(('protoc @0@ (@1@) does not match the protobuf library @2@, so the generated code will probably not compile. ' +
    'Install the protoc of that library (Debian: protobuf-compiler), put it first in the PATH or name it in a native file, ' +
    'and configure a new build folder.').format(versions['found'], first_path, protobuf_dep.version()))
endif

# The plugin does not report a version, so the protoc beside it shows whether /usr is the installation that is used.
if stubs_enabled and may_replace and library_prefixes.get('grpc', '') == '/usr' and system_folder in matching
  grpc_cpp_plugin = find_program(dirs_precede_path ? [] : system_folder / 'grpc_cpp_plugin', 'grpc_cpp_plugin', dirs: system_folder)
endif
