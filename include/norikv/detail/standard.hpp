#pragma once

// A compiler continues after #error, with hundreds of errors that hide this one. A missing file stops it.
#if defined(__cplusplus) && __cplusplus <= 201703L
#error "norikv needs C++20: compile with -std=c++20 (Meson: cpp_std=c++20; CMake: CMAKE_CXX_STANDARD 20)"
#include <norikv/needs_cpp20>
#endif
