# cmake -DNINJA=PROGRAM -DFOLDER=MESON-BUILD -DLIBRARY=FILE -P meson-build.cmake: builds one library for the root's CMakeLists.txt.
# Make can ask for several libraries at once, and two runs of Ninja must not share a folder.
file(LOCK "${FOLDER}" DIRECTORY)
set(jobs)
if("$ENV{CMAKE_BUILD_PARALLEL_LEVEL}" MATCHES "^[0-9]+$")
  set(jobs -j "$ENV{CMAKE_BUILD_PARALLEL_LEVEL}")
endif()
execute_process(COMMAND "${NINJA}" -C "${FOLDER}" ${jobs} "${LIBRARY}" COMMAND_ERROR_IS_FATAL ANY)
