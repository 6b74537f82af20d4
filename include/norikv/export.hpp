#pragma once

/// Marks what the shared library exports; everything else is hidden.
#if defined(NORIKV_BUILDING_DLL)
#define NORIKV_EXPORT __declspec(dllexport)
#elif defined(_WIN32)
#define NORIKV_EXPORT  // only functions are exported, and those need no dllimport
#else
#define NORIKV_EXPORT __attribute__((visibility("default")))
#endif
