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

# A protoc that this build or a CMake parent compiles can't be asked for its version yet.
if ('protobuf' in cmake_libraries or protoc.full_path().startswith(meson.global_build_root() + '/')
    or not fs.is_file(protoc.full_path()))
  subdir_done()
endif

# Protobuf writes a release such as 25.2 also as 25.2.0 and 4.25.2. Before 26, only its first number has to match.
numbers = protobuf_dep.version().replace('-', '.').split('.') + ['0', '0']
release = numbers[0].version_compare('<21') ? [numbers[1], numbers[2]] : [numbers[0], numbers[1]]
wanted = '.@0@.'.format(release[0].version_compare('<26') ? release[0] : '.'.join(release))

candidates = {'found': protoc}
foreach folder : [own_folders.get('protobuf', system_folder), system_folder]
  if folder not in candidates and fs.is_file(folder / 'protoc')
    candidates += {folder: find_program(folder / 'protoc', native: true, required: false)}
  endif
endforeach
versions = {}
matching = []
foreach place, program : candidates
  said = program.found() ? run_command(program, '--version', check: false).stdout().split() : []
  if said.length() == 2 and said[0] == 'libprotoc'
    versions += {place: said[1]}
    if '.@0@.'.format(said[1].replace('-', '.')).contains(wanted)
      matching += place
    endif
  endif
endforeach

# A compiler with a sysroot may see another protobuf than pkg-config does. Then the version above is no reason for a change.
may_replace = protobuf_dep.type_name() == 'internal' or cpp.compiles('''#include <google/protobuf/stubs/common.h>
  static_assert(GOOGLE_PROTOBUF_VERSION / 1000 % 1000 == @0@);'''.format(release[0]),
  args: '-std=c++20', dependencies: protobuf_dep, name: 'headers of protobuf ' + protobuf_dep.version())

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
