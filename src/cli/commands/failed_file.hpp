#pragma once

#include <sys/types.h>

#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>

#include "cli/commands/bulk_write.hpp"
#include "cli/commands/entry_file.hpp"
#include "cli/commands/file.hpp"

namespace norikv::cli {

/// The file of --failed. Its old entries give way only to a list that completes the load. If the import ends in any
/// other way, they stay, and the file gets the `incomplete_mark`. Its functions throw a `Failure`.
class FailedFile {
 public:
  /// For an import that can't open its input. It leaves a file that is missing, or that no import has written, as it
  /// is.
  static void mark_existing(const std::string& path);

  /// The file will be as private as the input. Refuses the input itself, and any file that holds
  /// something other than the entries left by an earlier import.
  FailedFile(std::string path, const EntryFile& input);
  FailedFile(const FailedFile&) = delete;
  FailedFile& operator=(const FailedFile&) = delete;
  ~FailedFile();

  /// Writes the entries that were not stored, in the order of the input, so that the last of equal keys still wins.
  void write(const WriteReport& report, EntryFile& input, Work& work);

  [[nodiscard]] std::uint64_t entries() const { return entries_; }
  /// The end of the error message.
  [[nodiscard]] std::string advice(const EntryFile& input) const;

 private:
  [[nodiscard]] Outcome<void> read_input(EntryFile& input, Work& work, const std::function<void(const Record&)>& visit);
  void add(std::FILE* file, const Record& record);
  [[nodiscard]] Failure unwritable() const;

  const std::string path_;
  File stream_;      // a pipe, a device, stdout or stderr; null for a regular file
  mode_t mode_ = 0;  // of a regular file
  bool is_written_ = false;
  std::uint64_t entries_ = 0;
  std::uint64_t last_line_ = 0;
  Outcome<void> unread_;  // why the input could not be read to its end
};

}  // namespace norikv::cli
