#include "core/confirm/offset_measurement.hpp"

#include <norikv/routing.hpp>

#include "core/confirm/shard_offset.hpp"
#include "core/server_assumptions.hpp"
#include "util/own_keys.hpp"

namespace norikv::core {

OffsetMeasurement::OffsetMeasurement(ShardOfKey shard, util::Random& random, TimePoint now)
    : shard_(shard), random_(random), owner_(random.token()) {
  choose_key();
  write_again(now);
}

void OffsetMeasurement::choose_key() {
  const std::string start =
      std::string{util::own_key_prefix} + "offset/" + std::to_string(random_.below(keys_per_shard)) + "/";
  for (std::uint64_t number = 0;; ++number) {
    key_ = start + std::to_string(number);
    if (shard_of(key_, shard_.total) == shard_.shard) return;
  }
}

OwnRequest OffsetMeasurement::next_request() {
  due_.reset();
  if (step_ == Step::remove) return {wire::Method::remove, key_};
  if (step_ != Step::write) return {wire::Method::get, key_};
  value_ = owner_ + "/" + std::to_string(++writes_);
  return {wire::Method::put, key_, value_};
}

void OffsetMeasurement::on_answer(const OwnAnswer& answer, TimePoint now) {
  if (answer.status == OwnAnswer::Status::denied && step_ != Step::read) return enter(Step::none, now);
  const bool is_ok = answer.status == OwnAnswer::Status::ok;
  switch (step_) {
    case Step::write:
      written_ = answer.version;
      return is_ok ? enter(Step::read, now) : write_again(now);
    case Step::read:
      return on_read(answer, now);
    case Step::remove:
      return enter(Step::read_after_remove, now);
    case Step::read_after_remove:
      if (!is_ok) return remove(now + server::shortest_election);  // so that the tries outlast an election
      return is_own(answer.entry) ? remove(now) : enter(Step::none, now);
    case Step::none:
      return;
  }
}

void OffsetMeasurement::on_read(const OwnAnswer& answer, TimePoint now) {
  if (written_ && answer.entry && answer.entry->value == value_) {
    offset_ = offset_between(*written_, answer.entry->version);
    return remove(now);
  }
  if (answer.entry && !is_own(answer.entry)) choose_key();  // Another client uses this one, and will remove it.
  write_again(now);
}

/// The pause keeps the write from meeting those of the other clients that the same commit has answered.
void OffsetMeasurement::write_again(TimePoint now) {
  if (writes_ == max_tries || is_stopped_) return remove(now);
  enter(Step::write, now + random_.jitter(server::contention_jitter));
}

void OffsetMeasurement::remove(TimePoint now) {
  enter(++removals_ > max_tries ? Step::none : Step::remove, now + random_.jitter(server::contention_jitter));
}

void OffsetMeasurement::stop() {
  is_stopped_ = true;
  if (step_ == Step::write && due_) step_ = writes_ == 0 ? Step::none : Step::remove;
  if (is_over()) due_.reset();
}

void OffsetMeasurement::enter(Step step, TimePoint at) {
  step_ = step;
  if (!is_over()) due_ = at;
}

bool OffsetMeasurement::is_own(const std::optional<Entry>& entry) const {
  return entry && entry->value.starts_with(owner_);
}

}  // namespace norikv::core
