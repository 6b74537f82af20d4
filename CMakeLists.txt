# For FetchContent and add_subdirectory: the targets norikv::norikv, norikv::testing and norikv::prometheus (docs/building.md).
# Meson describes the build. This file gives it the parent's compiler, flags and libraries, and builds a library when a
# target links it.
cmake_minimum_required(VERSION 4.4)
project(norikv LANGUAGES CXX)

option(NORIKV_GRPC "The client has the transport grpc. Without it, it has only h2, and is much smaller" ON)
set(NORIKV_MESON_OPTIONS "" CACHE STRING "A list of further arguments for `meson setup`, such as -Dh2=disabled")
set(NORIKV_SYSTEM_LIBRARIES "" CACHE STRING "A list of libraries, such as fmt, that come from pkg-config even if the project has its own")

include(src/package/meson-setup.cmake)
include(src/package/parent/libraries.cmake)
include(src/package/parent/second-copies.cmake)
include(src/package/parent/choose.cmake)
norikv_choose_libraries()

get_property(several_configurations GLOBAL PROPERTY GENERATOR_IS_MULTI_CONFIG)
if(several_configurations)
  foreach(configuration IN LISTS CMAKE_CONFIGURATION_TYPES)
    set(folder "${PROJECT_BINARY_DIR}/meson-${configuration}")
    norikv_meson_setup("${folder}" "${configuration}")
  endforeach()
  set(current_folder "${PROJECT_BINARY_DIR}/meson-$<CONFIG>")
else()
  set(folder "${PROJECT_BINARY_DIR}/meson")
  norikv_meson_setup("${folder}" "${CMAKE_BUILD_TYPE}")
  set(current_folder "${folder}")
endif()

# Only the locations of the libraries differ between configurations.
include("${folder}/src/package/meson-facts.cmake")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS meson.build)
if(NOT testing_file)
  message(STATUS "norikv: there is no norikv::testing. It needs gRPC (Debian: libgrpc++-dev) and the Meson option testing")
endif()

foreach(name norikv testing prometheus)
  if(NOT ${name}_file)
    continue()
  endif()
  set(library "src/package/${${name}_file}")
  add_library(norikv::${name} ${kind} IMPORTED GLOBAL)
  set_target_properties(norikv::${name} PROPERTIES IMPORTED_LOCATION "${folder}/${library}")
  # Programs load a shared library by this name, so install(IMPORTED_RUNTIME_ARTIFACTS) has to know it.
  if(${name}_file MATCHES "^(.*\\.so)\\.")
    set_target_properties(norikv::${name} PROPERTIES IMPORTED_SONAME "${CMAKE_MATCH_1}.${soversion}")
  endif()
  if(name STREQUAL "norikv")
    target_include_directories(norikv::norikv INTERFACE "${PROJECT_SOURCE_DIR}/include" ${bundled_include})
    target_compile_features(norikv::norikv INTERFACE cxx_std_20)
    target_link_options(norikv::norikv INTERFACE ${link_options})
  else()
    target_link_libraries(norikv::${name} INTERFACE norikv::norikv)
  endif()
  if(kind STREQUAL "SHARED")
    set(${name}_private)
    set(${name}_link_args)
  endif()
  norikv_meson_flags(compile_flags "${folder}" compile_args ${${name}_public})
  norikv_meson_flags(link_flags "${folder}" link_args ${${name}_public} ${${name}_private})
  target_compile_options(norikv::${name} INTERFACE ${compile_flags})
  norikv_link_chosen(norikv::${name} tl-expected ${${name}_public} ${${name}_private})
  target_link_libraries(norikv::${name} INTERFACE ${link_flags} ${${name}_link_args})

  # Ninja decides whether there is work, so this target runs in each build that links the library.
  add_custom_target(norikv_build_${name}
    COMMAND "${CMAKE_COMMAND}" "-DNINJA=${NORIKV_NINJA}" "-DFOLDER=${current_folder}" "-DLIBRARY=${library}"
      -P "${PROJECT_SOURCE_DIR}/src/package/meson-build.cmake"
    BYPRODUCTS "${current_folder}/${library}" COMMENT "Building ${${name}_file}" USES_TERMINAL VERBATIM)
  add_dependencies(norikv_build_${name} norikv_prerequisites)
  add_dependencies(norikv::${name} norikv_build_${name})
  if(several_configurations)
    foreach(configuration IN LISTS CMAKE_CONFIGURATION_TYPES)
      string(TOUPPER "${configuration}" suffix)
      set_target_properties(norikv::${name} PROPERTIES
        IMPORTED_LOCATION_${suffix} "${PROJECT_BINARY_DIR}/meson-${configuration}/${library}")
    endforeach()
  endif()
endforeach()

if(CMAKE_SOURCE_DIR STREQUAL PROJECT_SOURCE_DIR)
  message(STATUS "norikv: this builds only the client library. To install it or run the tests, use Meson (docs/building.md)")
  set_target_properties(norikv_build_norikv PROPERTIES EXCLUDE_FROM_ALL FALSE)
endif()
