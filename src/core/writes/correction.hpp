#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include <norikv/types.hpp>

#include "core/server_assumptions.hpp"
#include "wire/wire.hpp"

namespace norikv::core {

/// A recheck has shown that a conditional put, the *first write*, is about to overwrite another client's entry. Its
/// correction is a second put, on the condition that the key still has that entry. It comes later in the same commit,
/// so the first write is normally never visible.
///
/// The correction waits for the server's first poll, whose answer would show that the other entry has replaced the
/// first write instead. Its time limit is less than a commit interval, so the other entry can't be built on the first
/// write. A cluster gets no corrections, because a new leader can return the client's own older entry.
///
/// The server loses about one correction in twenty, so it is sent twice. The operation follows its latest request, and
/// this class says what is known about the earlier ones. Pure.
class Correction {
 public:
  struct FirstWrite {
    wire::Payload payload;
    std::optional<Version> expected;
    TimePoint sent{};
  };
  enum class Answer : std::uint8_t { refused, acknowledged, unknown };

  Correction(FirstWrite first, Version other) : first_(std::move(first)), other_(other) {}

  void on_repeated() {
    is_repeated_ = true;
    ++awaited_;
  }
  /// `arrived`: when the answer came, at the earliest. `settled`: until when an unknown outcome can still change.
  void on_earlier_answer(Answer answer, TimePoint arrived, TimePoint settled) {
    --awaited_;
    answer_ = std::max(answer_, answer);
    answered_ = std::max(answered_, arrived);
    if (answer == Answer::acknowledged) acknowledged_ = std::min(acknowledged_.value_or(arrived), arrived);
    if (answer == Answer::unknown) settled_ = settled;
  }
  /// `asked`: when the read-back was sent.
  void on_read_back(const std::optional<Entry>& found, TimePoint asked, Duration round_trip, TimePoint now) {
    is_first_over_ = awaited_ == 0 && answer_ != Answer::unknown && answered_ <= asked;
    // Nobody can have built on these writes before the commit that follows the first acknowledgement.
    const bool is_prompt = acknowledged_ && now - *acknowledged_ <= server::read_back_window &&
                           *acknowledged_ - first_.sent - round_trip <= server::slowest_prompt_answer;
    const bool is_other = found && found->version == other_;
    const wire::Stored first = wire::stored_by(*first_.payload);
    const bool is_first = found && found->value == first.value;
    // After it has expired, the key looks as if the first write had never been stored.
    const auto age = std::chrono::ceil<std::chrono::milliseconds>(now - first_.sent);
    const bool may_have_expired = first.ttl_ms > 0 && std::cmp_greater_equal(age.count(), first.ttl_ms);
    const bool left_no_trace = !may_have_expired && (is_other || (is_prompt && !is_first));
    was_first_hidden_ = is_first_over_ && (answer_ == Answer::refused || left_no_trace);
  }

  [[nodiscard]] const FirstWrite& first() const { return first_; }
  [[nodiscard]] Version other() const { return other_; }
  [[nodiscard]] bool awaits_earlier_answer() const { return awaited_ > 0; }
  [[nodiscard]] bool is_repeated() const { return is_repeated_; }
  [[nodiscard]] bool was_first_refused() const { return awaited_ == 0 && answer_ == Answer::refused; }
  [[nodiscard]] bool may_earlier_write_apply(TimePoint now) const { return awaited_ > 0 || now < settled_; }
  /// Whether the first write can't be applied after the read-back.
  [[nodiscard]] bool is_first_over() const { return is_first_over_; }
  /// Whether it has certainly never been visible, if the read-back does not show the correction.
  [[nodiscard]] bool was_first_hidden() const { return was_first_hidden_; }

  bool restores = false;  ///< The correction writes the other value unchanged.

 private:
  FirstWrite first_;
  Version other_;
  int awaited_ = 1;
  Answer answer_ = Answer::refused;  // Of the answers to earlier requests, the one that is furthest from `refused`.
  TimePoint answered_{};             // the last
  std::optional<TimePoint> acknowledged_;  // the first
  TimePoint settled_{};
  bool is_repeated_ = false;
  bool is_first_over_ = false;
  bool was_first_hidden_ = false;
};

}  // namespace norikv::core
