#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include <norikv/bulk.hpp>

namespace norikv::flow {

/// Collects the result of a bulk call. The entries of a key must be reported in the order of the source.
///
/// A user may write again what the result lists, so it lists no write that a later one of its key has superseded.
class BulkTally {
 public:
  /// Positions in the source of entries that have the same key and the same outcome.
  using Indices = std::span<const std::uint64_t>;

  /// Returns the position of the next entry of the source.
  std::uint64_t take() { return result_.taken++; }

  void on_read() { ++result_.succeeded; }
  /// Earlier entries of the key that were listed count as succeeded now.
  void on_written(const std::string& key, Indices indices);
  void on_failed(const std::string& key, Indices indices, const Error& error);
  void on_skipped(const std::string& key, Indices indices);
  /// The same, but faster. Requires that no later write of the key succeeds or fails.
  void on_skipped_last(const std::string& key, Indices indices);
  /// The entry neither supersedes others nor is superseded, because writing it again has no effect either.
  void on_invalid(std::uint64_t index, std::string key, Error error);
  void set_stopped(std::optional<Error> why) { result_.stopped = std::move(why); }
  /// Sets the reason for entries that are skipped from now on.
  void set_last_error(Error error) { last_error_ = std::move(error); }

  [[nodiscard]] const std::optional<Error>& stopped() const { return result_.stopped; }
  [[nodiscard]] const Error& last_error() const { return last_error_; }
  [[nodiscard]] BulkProgress progress() const { return {result_.succeeded, failed_}; }
  [[nodiscard]] std::uint64_t listed() const { return failed_ + not_tried_; }
  [[nodiscard]] BulkResult take_result();

 private:
  struct Listed {
    std::vector<BulkResult::Failed> failed;
    std::vector<std::uint64_t> not_tried;
  };

  BulkResult result_;  // until `take_result`, its lists have only the entries that nothing can supersede
  std::unordered_map<std::string, Listed> keys_;
  std::uint64_t failed_ = 0, not_tried_ = 0;
  Error last_error_;
};

}  // namespace norikv::flow
