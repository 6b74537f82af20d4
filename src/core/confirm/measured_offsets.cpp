#include "core/confirm/measured_offsets.hpp"

#include <algorithm>

#include "util/earlier.hpp"

namespace norikv::core {

MeasuredOffsets::Author MeasuredOffsets::author_of(const Question& question, TimePoint now) {
  was_asked_ = true;
  const std::optional<ShardOfKey> shard = shards_.locate(question.node, question.key);
  if (!shard) return can_measure(question.node) ? Author::pending : Author::unknown;
  const Place place{question.node, shard->shard};
  if (const auto found = measured_.find(place); found != measured_.end()) {
    const Measured& measured = found->second;
    if (!measured.measurement.has_result()) return Author::pending;
    const std::optional<std::int64_t> offset = measured.measurement.offset();
    if (offset == question.offset) return Author::self;
    // A restart raises the offset. After one, an earlier measurement would make the write's own entry look newer.
    const bool is_later = measured.started >= question.read_back;
    const bool is_of_same_process = question.stream && measured.stream == question.stream;
    // Under a wrong number the measurement is of another shard.
    if (offset && question.offset > *offset && (is_later || is_of_same_process))
      return measured.measurement.shard().is_proven ? Author::other : Author::unknown;
    if (is_later) return Author::unknown;
    if (!measured.measurement.is_over()) return Author::pending;
    measured_.erase(found);
  }
  measured_.emplace(place, Measured{{*shard, random_, now}, now, question.stream});
  running_.insert(place);
  return Author::pending;
}

std::optional<MeasuredOffsets::Due> MeasuredOffsets::take_due(std::optional<TimePoint>& wake, TimePoint now) {
  std::optional<TimePoint> earliest;
  for (const Place place : running_) {
    if (!can_go_on(place)) continue;
    OffsetMeasurement& measurement = measured_.at(place).measurement;
    const std::optional<TimePoint> due = measurement.due();
    if (due && *due <= now) return Due{place, measurement.next_request()};
    earliest = util::earlier(earliest, due);
  }
  wake = util::earlier(wake, earliest);
  return std::nullopt;
}

/// After a restart a measurement waits until its shard is open again, because it would open it without the lock.
bool MeasuredOffsets::can_go_on(Place place) const {
  return shards_.is_open(place.node, measured_.at(place).measurement.shard());
}

bool MeasuredOffsets::is_busy() const {
  return std::ranges::any_of(running_, [this](Place place) { return can_go_on(place); });
}

void MeasuredOffsets::on_sent(Place place, CallId call, TimePoint now) {
  if (call == CallId{}) return answer(place, {}, now);
  calls_.emplace(call, place);
}

void MeasuredOffsets::on_answer(CallId call, const OwnAnswer& own_answer, TimePoint now) {
  answer(calls_.extract(call).mapped(), own_answer, now);
}

void MeasuredOffsets::answer(Place place, const OwnAnswer& own_answer, TimePoint now) {
  OffsetMeasurement& measurement = measured_.at(place).measurement;
  measurement.on_answer(own_answer, now);
  if (own_answer.status == OwnAnswer::Status::denied) is_denied_ = true;
  if (measurement.offset()) is_denied_ = false;
  if (measurement.is_over()) running_.erase(place);
}

void MeasuredOffsets::on_possible_restart(std::size_t node) {
  for (const Place place : running_) {
    if (place.node != node) continue;
    Measured& measured = measured_.at(place);
    measured.measurement.on_possible_restart();
    measured.stream.reset();
  }
}

void MeasuredOffsets::stop() {
  for (const Place place : running_) measured_.at(place).measurement.stop();
  std::erase_if(running_, [this](Place place) { return measured_.at(place).measurement.is_over(); });
}

}  // namespace norikv::core
