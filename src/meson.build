# One static library per layer: what a layer may use is what it is linked to. tests/build/layers.py checks the includes.
# (The last warning takes a source for a header if several are compiled together.)
layer_args = cpp.get_supported_arguments('-fvisibility=hidden', '-fvisibility-inlines-hidden', '-Wshadow', '-Wno-subobject-linkage')
if for_windows and get_option('default_library') != 'static'
  layer_args += '-DNORIKV_BUILDING_DLL'
endif
# A subproject does not get its default options for unity builds. Meson 1.0 can't put a layer into a static library if its
# number of sources is a multiple of unity_size.
layer_options = target_options + ['unity_size=26'] + (meson.is_subproject() ? ['unity=on'] : [])
# The sources need exceptions and RTTI. A parent project may have turned them off with an option or with a flag.
# Only the arguments of a target come after the parent's flags, so the command and the add-on list subproject_args too.
subproject_args = []
if meson.is_subproject()
  layer_options += ['cpp_eh=default', 'cpp_rtti=true']
  subproject_args += cpp.get_supported_arguments('-fexceptions', '-frtti')
  # Its -Werror may be a flag too.
  subproject_args += werror ? [] : cpp.get_supported_arguments('-Wno-error')
endif
# The shard of a key depends on exact arithmetic (util/jump.hpp), so a parent's -ffast-math or -Ofast is undone.
if meson.is_subproject() or meson.has_external_property('norikv_cmake_parent')
  # Clang warns about the override, under a name that depends on its version. Since version 19 it also warns about -Ofast.
  subproject_args += cpp.get_supported_arguments('-fno-fast-math', '-Wno-overriding-option', '-Wno-overriding-t-option',
    '-Wno-overriding-complex-range', '-Wno-deprecated-ofast')
endif
layer_args += subproject_args
# gRPC's headers put whatever status code a server sends into an enum.
foreign_enum_args = cpp.get_supported_arguments('-fno-sanitize=enum')

subdir('platform')
subdir('util')
subdir('public')
subdir('wire')
subdir('core')
subdir('flow')
subdir('watch')
subdir('loop')
subdir('transport/tls')
subdir('transport/tcp')
if grpc_enabled
  subdir('transport/grpc')
endif
if h2_enabled
  subdir('transport/h2')
endif
subdir('client')
subdir('connect')
subdir('url')
if testing_enabled
  subdir('testing')
endif
if prometheus_enabled
  subdir('prometheus')
endif

subdir('package')

if cli_enabled
  subdir('cli')
endif
