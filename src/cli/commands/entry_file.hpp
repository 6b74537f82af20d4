#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "cli/commands/file.hpp"
#include "cli/commands/work.hpp"
#include "cli/input/entry_reader.hpp"

namespace norikv::cli {

/// The entries of a file, a pipe or stdin, which can be read several times. Its functions throw a `Failure`, which
/// names file and line if the content is wrong.
class EntryFile {
 public:
  /// Call it before `Work` blocks the stop signals: a named pipe can't be opened until it has a writer.
  [[nodiscard]] static Outcome<File> open(const std::string& path);
  EntryFile(File file, InputOptions options, Work& work);

  /// Lets `rewind` work for a pipe, by copying what is read to a temporary file. Call it first.
  void keep_copy();
  /// Reads everything, shows the progress, and rewinds. Returns the number of entries.
  std::uint64_t check(const std::function<void(const Record&)>& visit = {});
  /// `check` if the file is regular.
  std::optional<std::uint64_t> check_if_regular();

  /// After a stop signal a pipe is not read any further, because its writer may have ended inside a line.
  [[nodiscard]] std::optional<Record> next();
  /// Whether the next line has arrived, so that a list of keys needs no wait for it. Valid after `next`.
  [[nodiscard]] bool has_line();
  void rewind();

  /// As in `EntryReader`; valid after `next`.
  [[nodiscard]] bool is_guessed_list() const { return reader_ && reader_->is_guessed_list(); }
  /// The error with the name of this file.
  [[nodiscard]] Failure failure(const InputError& error) const;
  [[nodiscard]] bool is_pipe() const { return options_.is_pipe; }
  [[nodiscard]] int descriptor() const { return ::fileno(file_.get()); }
  [[nodiscard]] const std::string& name() const { return name_; }

  /// Called about ten times a second while a pipe has no data.
  std::function<void()> on_idle;

 private:
  std::size_t read(std::span<char> buffer);
  std::size_t read_pipe(std::span<char> buffer);
  [[nodiscard]] std::size_t checked(std::ptrdiff_t count) const;

  const File file_;
  InputOptions options_;
  const std::string name_;
  Work& work_;
  std::optional<std::uint64_t> size_;  // of a regular file
  std::uint64_t start_ = 0;            // stdin may be a file of which a part has been read
  std::uint64_t offset_ = 0;
  File copy_;
  std::uint64_t copied_ = 0;
  bool pipe_has_ended_ = false;
  std::optional<EntryReader> reader_;
  bool note_was_told_ = false;
  bool first_was_read_ = false;
};

}  // namespace norikv::cli
