# Translates the settings of a CMake project for `meson setup`, and reads its results. The root's CMakeLists.txt includes it.

function(norikv_fail reason)
  message(FATAL_ERROR "norikv: ${reason}\n"
    "It needs these packages of Debian and Ubuntu (docs/building.md):\n"
    "  apt-get install meson ninja-build pkg-config libuv1-dev libssl-dev libnghttp2-dev zlib1g-dev libprotobuf-dev "
    "protobuf-compiler libxxhash-dev libfmt-dev libexpected-dev\n"
    "Unless you set NORIKV_GRPC to OFF, also these:\n"
    "  apt-get install libgrpc++-dev\n")
endfunction()

if(CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "norikv: for a cross build, install it with Meson and a cross file, and use find_package (docs/reference.md#settings-of-a-cmake-project)")
endif()
if(WIN32)
  message(FATAL_ERROR "norikv: it can't be built with CMake on Windows. Cross-compile it with Meson and MinGW-w64 (docs/reference.md#windows)")
endif()
foreach(program meson ninja)
  string(TOUPPER "NORIKV_${program}" variable)
  find_program(${variable} ${program})
  mark_as_advanced(${variable})
  if(NOT ${variable})
    norikv_fail("the program ${program} is missing.")
  endif()
endforeach()
find_package(PkgConfig QUIET)
if(NOT PKG_CONFIG_FOUND)
  norikv_fail("the program pkg-config is missing.")
endif()

# As in FindPkgConfig, so that Meson finds the same libraries as the parent.
string(REPLACE ":" ";" module_path "$ENV{PKG_CONFIG_PATH}")
string(REPLACE ":" ";" prefixes "$ENV{CMAKE_PREFIX_PATH}")
list(PREPEND prefixes ${CMAKE_PREFIX_PATH})
foreach(prefix IN LISTS prefixes)
  foreach(place "lib/${CMAKE_LIBRARY_ARCHITECTURE}" lib64 lib share)
    if(IS_DIRECTORY "${prefix}/${place}/pkgconfig")
      list(APPEND module_path "${prefix}/${place}/pkgconfig")
    endif()
  endforeach()
endforeach()

# Sets `result` to what pkg-config prints about one module for the other arguments. It is empty for a missing module.
function(norikv_pkg_config result)
  list(JOIN module_path ":" path)
  # Without the limit, pkgconf 1.8 visits all that a module requires, which takes minutes for newer versions of gRPC.
  execute_process(COMMAND "${CMAKE_COMMAND}" -E env "PKG_CONFIG_PATH=${path}" PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH=1
      "${PKG_CONFIG_EXECUTABLE}" ${ARGN}
    OUTPUT_VARIABLE output OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  set(${result} "${output}" PARENT_SCOPE)
endfunction()

# Sets `result` to the flags that CMake derives from the variables of a toolchain. `step` is COMPILE or LINK.
function(norikv_toolchain_flags result step)
  set(flags "")
  set(sysroot "${CMAKE_SYSROOT}")
  if(CMAKE_SYSROOT_${step})
    set(sysroot "${CMAKE_SYSROOT_${step}}")
  endif()
  if(sysroot)
    list(APPEND flags "${CMAKE_CXX_COMPILE_OPTIONS_SYSROOT}${sysroot}")
  endif()
  foreach(setting TARGET EXTERNAL_TOOLCHAIN)
    if(CMAKE_CXX_COMPILER_${setting} AND CMAKE_CXX_COMPILE_OPTIONS_${setting})
      string(REPLACE " " ";" option "${CMAKE_CXX_COMPILE_OPTIONS_${setting}}")
      list(APPEND flags "${option}${CMAKE_CXX_COMPILER_${setting}}")
    endif()
  endforeach()
  foreach(directory IN LISTS CMAKE_CXX_STANDARD_INCLUDE_DIRECTORIES)
    list(APPEND flags "-isystem${directory}")
  endforeach()
  if(APPLE)
    if(IS_DIRECTORY "${CMAKE_OSX_SYSROOT}")
      list(APPEND flags -isysroot "${CMAKE_OSX_SYSROOT}")
    endif()
    if(CMAKE_OSX_DEPLOYMENT_TARGET)
      list(APPEND flags "-mmacosx-version-min=${CMAKE_OSX_DEPLOYMENT_TARGET}")
    endif()
    foreach(architecture IN LISTS CMAKE_OSX_ARCHITECTURES)
      list(APPEND flags -arch "${architecture}")
    endforeach()
  endif()
  set(${result} "${flags}" PARENT_SCOPE)
endfunction()

# Sets `result` to the other arguments, as an array in Meson's syntax.
function(norikv_meson_array result)
  set(words ${ARGN})
  list(TRANSFORM words REPLACE "([\\\\'])" "\\\\\\1")
  list(TRANSFORM words REPLACE "^(.+)$" "'\\1'")
  list(JOIN words ", " text)
  set(${result} "[${text}]" PARENT_SCOPE)
endfunction()

# Sets `result` to a native file of Meson with the compiler, the flags and the search paths of this project.
function(norikv_native_file result folder configuration)
  string(TOUPPER "${configuration}" suffix)
  separate_arguments(compiler_words UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1}")
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${suffix}}")
  separate_arguments(link_flags UNIX_COMMAND "${CMAKE_SHARED_LINKER_FLAGS} ${CMAKE_SHARED_LINKER_FLAGS_${suffix}}")
  # The library keeps its own dialect and warnings. Its headers do not depend on either.
  list(FILTER flags EXCLUDE REGEX "^(-std=.*|-fno-exceptions|-fno-rtti|-pedantic.*|-W[^,]*)$")

  norikv_meson_array(cpp ${CMAKE_CXX_COMPILER_LAUNCHER} "${CMAKE_CXX_COMPILER}" ${compiler_words})
  norikv_toolchain_flags(toolchain_compile COMPILE)
  norikv_toolchain_flags(toolchain_link LINK)
  norikv_describe_chosen(protoc_command "${folder}-parent" "${configuration}")
  norikv_meson_array(protoc ${protoc_command})
  norikv_meson_array(cmake "${CMAKE_COMMAND}")
  norikv_meson_array(description "${folder}-parent")
  norikv_meson_array(cmake_prefix_path ${prefixes})
  norikv_meson_array(pkg_config "${PKG_CONFIG_EXECUTABLE}") # its key depends on the version of Meson
  norikv_meson_array(cpp_args ${toolchain_compile} ${flags})
  norikv_meson_array(cpp_link_args ${toolchain_link} ${flags} ${link_flags})
  norikv_meson_array(pkg_config_path ${module_path})
  set(${result} "[binaries]
cpp = ${cpp}
protoc = ${protoc}
pkgconfig = ${pkg_config}
pkg-config = ${pkg_config}
cmake = ${cmake}
[properties]
norikv_cmake_parent = ${description}
[built-in options]
cmake_prefix_path = ${cmake_prefix_path}
cpp_args = ${cpp_args}
cpp_link_args = ${cpp_link_args}
pkg_config_path = ${pkg_config_path}
" PARENT_SCOPE)
endfunction()

# Configures `folder` with Meson, unless that has been done with the same settings.
function(norikv_meson_setup folder configuration)
  # The flags of the build type are in the native file. Clang does not link sanitizers into shared libraries (b_lundef).
  set(options --buildtype=plain --warnlevel=0 --wrap-mode=nofallback -Db_lundef=false
    -Dcli=disabled -Dexamples=disabled -Dtests=disabled -Dbenchmarks=disabled -Dnode=disabled)
  if(NOT BUILD_SHARED_LIBS)
    list(APPEND options -Ddefault_library=static)
  endif()
  if(NOT NORIKV_GRPC)
    list(APPEND options -Dgrpc=disabled)
    if(norikv_has_grpc)
      list(APPEND options -Dtesting=enabled)
    endif()
  endif()
  list(APPEND options ${NORIKV_MESON_OPTIONS})
  norikv_native_file(settings "${folder}" "${configuration}")
  # Meson does not notice by itself that a package has been installed, updated or removed.
  string(APPEND settings "# ${PROJECT_SOURCE_DIR} ${options} ${norikv_copies}\n")

  set(before "")
  if(EXISTS "${folder}/build.ninja" AND EXISTS "${folder}.ini")
    file(READ "${folder}.ini" before)
  endif()
  if(before STREQUAL settings)
    # The sources may have been updated, and CMake reads a file that Meson generates.
    set(command "${NORIKV_NINJA}" -C "${folder}" build.ninja)
  else()
    file(REMOVE_RECURSE "${folder}") # Meson can't change the compiler of a folder
    file(WRITE "${folder}.ini" "${settings}")
    message(STATUS "norikv: configuring ${folder}")
    set(command "${NORIKV_MESON}" setup "${folder}" "${PROJECT_SOURCE_DIR}" "--native-file=${folder}.ini" ${options})
  endif()
  execute_process(COMMAND "${CMAKE_COMMAND}" -E env "NINJA=${NORIKV_NINJA}" ${command}
    RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(NOT status EQUAL 0)
    string(REGEX MATCH "ERROR: [^\n]*" error "${output}")
    if(NOT error)
      set(error "${output}")
    endif()
    norikv_fail("Meson could not configure it (${folder}/meson-logs/meson-log.txt).\n  ${error}")
  endif()
  if(output MATCHES "WARNING: (protoc [^\n]*)")
    message(WARNING "norikv: ${CMAKE_MATCH_1} With CMake, the variable NORIKV_PROTOC takes the place of a native file.")
  endif()
endfunction()

# Sets `result` to the flags that Meson has found for the dependencies in the other arguments. `field` is compile_args or
# link_args. pkg_check_modules would find the same, but takes 20 s for gRPC.
function(norikv_meson_flags result folder field)
  file(READ "${folder}/meson-info/intro-dependencies.json" dependencies)
  string(JSON count LENGTH "${dependencies}")
  set(flags)
  foreach(number RANGE 1 ${count})
    math(EXPR index "${number} - 1")
    string(JSON dependency GET "${dependencies}" ${index})
    string(JSON name GET "${dependency}" name)
    string(JSON length LENGTH "${dependency}" ${field})
    if(name IN_LIST ARGN AND length GREATER 0)
      math(EXPR last "${length} - 1")
      foreach(position RANGE ${last})
        string(JSON flag GET "${dependency}" ${field} ${position})
        list(APPEND flags "${flag}")
      endforeach()
    endif()
  endforeach()
  list(FILTER flags EXCLUDE REGEX "--(push|pop)-state") # CMake may reorder them
  set(${result} "${flags}" PARENT_SCOPE)
endfunction()
