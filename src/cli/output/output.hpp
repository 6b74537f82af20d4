#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "cli/output/failure.hpp"

// Unbuffered I/O on the three standard streams.
namespace norikv::cli {

/// Reserves descriptors 0 to 2 if they are closed, so that no socket gets their numbers; using them still fails.
/// Ignores SIGPIPE, so that a write to a closed pipe returns an error. Disables gRPC's log unless GRPC_VERBOSITY is
/// set.
void prepare_streams();

/// Fails with the system's error message. A stop signal may interrupt the write.
[[nodiscard]] Outcome<void> write_stdout(std::string_view bytes);
/// Writes one line, and ignores a failure. Only the main thread may call it.
void write_stderr(std::string_view line);
/// Like `write_stderr`, but does nothing if that is already the last line.
void end_stderr_with(std::string_view line);

/// For --no-progress.
void turn_progress_off();
/// Replaces the progress line on stderr; an empty `line` clears it. Does nothing unless stderr is a terminal, and the
/// command runs in its foreground.
void show_progress(std::string_view line);

/// The width of the terminal at stderr; nothing if no progress is shown there, or it can't redraw a line.
[[nodiscard]] std::optional<std::size_t> progress_columns();

[[nodiscard]] bool stdout_is_terminal();
[[nodiscard]] bool stdout_is_pipe();

/// All of stdin, which must not be more than `limit` bytes.
[[nodiscard]] Outcome<std::string> read_stdin(std::size_t limit);

}  // namespace norikv::cli
