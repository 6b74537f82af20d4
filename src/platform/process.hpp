#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>

// The process and its environment. [any thread]
namespace norikv::platform {

/// An environment variable; on Windows as UTF-8.
[[nodiscard]] std::optional<std::string> variable(const char* name);
/// The same, but unset in a setuid program.
[[nodiscard]] std::optional<std::string> trusted_variable(const char* name);

/// Fills at most 256 bytes from the system's source of randomness. False if there is none, or a sandbox forbids it.
[[nodiscard]] bool fill_randomly(std::span<std::byte> bytes) noexcept;

/// Registers a function that runs in the child after each fork. Windows has no fork.
void on_fork(void (*in_child)()) noexcept;

/// The error if `count` more descriptors can't be opened, else 0. For libraries that would abort.
[[nodiscard]] int try_descriptors(std::size_t count);

/// A function of any library that the process has loaded. Null if there is none, and on Windows, where a name belongs
/// to one library.
[[nodiscard]] void* loaded_function(const char* name) noexcept;

}  // namespace norikv::platform
