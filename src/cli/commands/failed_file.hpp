#pragma once

#include <cstdint>
#include <string>

#include "cli/commands/bulk_write.hpp"
#include "cli/commands/entry_file.hpp"
#include "cli/commands/file.hpp"

namespace norikv::cli {

/// The file of --failed. It keeps its old content until the end, because a pipe may still be reading it. Its functions
/// throw a `Failure`.
class FailedFile {
 public:
  /// Refuses the input itself, and any file that holds something other than the entries left by an earlier import.
  static void check(const std::string& path, const EntryFile& input);

  /// Opens or creates the file, and makes it as private as the input.
  FailedFile(std::string path, const EntryFile& input, Work& work);

  /// Writes the entries that were not stored, in the order of the input, so that the last of equal keys still wins.
  void write(const WriteReport& report, EntryFile& input, Work& work);

  [[nodiscard]] std::uint64_t entries() const { return entries_; }
  /// The end of the error message.
  [[nodiscard]] std::string advice(const EntryFile& input) const;

 private:
  void add(const Record& record);
  [[nodiscard]] Failure unwritable() const;

  const std::string path_;
  File file_;
  bool is_replaced_ = false;  // false for a pipe, a device, stdout and stderr
  std::uint64_t entries_ = 0;
  std::uint64_t last_line_ = 0;
  Outcome<void> unread_;  // why the input could not be read to its end
};

}  // namespace norikv::cli
