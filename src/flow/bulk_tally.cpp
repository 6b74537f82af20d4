#include "flow/bulk_tally.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace norikv::flow {

void BulkTally::on_written(const std::string& key, Indices indices) {
  result_.succeeded += indices.size();
  if (keys_.empty()) return;
  if (const auto earlier = keys_.extract(key)) {
    const Listed& listed = earlier.mapped();
    failed_ -= listed.failed.size();
    not_tried_ -= listed.not_tried.size();
    result_.succeeded += listed.failed.size() + listed.not_tried.size();
  }
}

void BulkTally::on_failed(const std::string& key, Indices indices, const Error& error) {
  Listed& listed = keys_[key];
  // Skipped entries of the key fail with this one. A user who repeats `failed` and then `not_tried` would otherwise
  // write them last.
  std::vector<std::uint64_t> all = std::exchange(listed.not_tried, {});
  not_tried_ -= all.size();
  all.insert(all.end(), indices.begin(), indices.end());
  for (const std::uint64_t index : all) listed.failed.push_back({index, key, error});
  failed_ += all.size();
  last_error_ = error;
}

void BulkTally::on_skipped(const std::string& key, Indices indices) {
  std::vector<std::uint64_t>& not_tried = keys_[key].not_tried;
  not_tried.insert(not_tried.end(), indices.begin(), indices.end());
  not_tried_ += indices.size();
}

void BulkTally::on_skipped_last(const std::string& key, Indices indices) {
  for (const std::uint64_t index : indices) result_.not_tried.push_back({index, key});
  not_tried_ += indices.size();
}

void BulkTally::on_invalid(std::uint64_t index, std::string key, Error error) {
  last_error_ = error;
  result_.failed.push_back({index, std::move(key), std::move(error)});
  ++failed_;
}

BulkResult BulkTally::take_result() {
  for (auto& [key, listed] : keys_) {
    std::ranges::move(listed.failed, std::back_inserter(result_.failed));
    for (const std::uint64_t index : listed.not_tried) result_.not_tried.push_back({index, key});
  }
  std::ranges::sort(result_.failed, {}, &BulkResult::Failed::index);
  std::ranges::sort(result_.not_tried, {}, &BulkResult::NotTried::index);
  // A result with skipped entries needs an error, and the entries that have failed may all have been superseded.
  if (result_ && !result_.not_tried.empty()) {
    last_error_.maybe_applied = false;
    result_.failed.push_back({result_.not_tried.front().index, result_.not_tried.front().key, last_error_});
    result_.not_tried.erase(result_.not_tried.begin());
  }
  return std::move(result_);
}

}  // namespace norikv::flow
