#include "core/openings/lock_value.hpp"

#include <charconv>

#include "core/shards/shard_search.hpp"

namespace norikv::core {
namespace {

std::string_view name_of(LockValue::State state) {
  if (state == LockValue::State::free) return "free";
  return state == LockValue::State::claimed ? "claimed" : "held";
}

std::optional<std::uint64_t> number_of(std::string_view text) {
  std::uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const std::from_chars_result parsed = std::from_chars(text.data(), end, number);
  if (parsed.ec != std::errc{} || parsed.ptr != end) return std::nullopt;
  return number;
}

std::optional<std::uint32_t> shards_of(std::string_view text) {
  const std::uint64_t shards = number_of(text).value_or(0);
  if (shards < 1 || shards > ShardSearch::max_shards) return std::nullopt;
  return static_cast<std::uint32_t>(shards);
}

void read_field(LockValue& value, std::string_view name, std::string_view text) {
  if (name == "state") {
    if (text == name_of(LockValue::State::free)) value.state = LockValue::State::free;
    if (text == name_of(LockValue::State::claimed)) value.state = LockValue::State::claimed;
  } else if (name == "owner") {
    value.owner = text;
  } else if (name == "write") {
    value.write = number_of(text).value_or(0);
  } else if (name == "epoch") {
    value.epoch = number_of(text);
  } else if (name == "shards") {
    value.shards = shards_of(text);
  }
}

}  // namespace

std::string encode(const LockValue& value) {
  std::string text = "version=1;state=" + std::string{name_of(value.state)} + ";owner=" + value.owner +
                     ";write=" + std::to_string(value.write) + ";";
  if (value.epoch) text += "epoch=" + std::to_string(*value.epoch) + ";";
  if (value.shards) text += "shards=" + std::to_string(*value.shards) + ";";
  return text;
}

LockValue decode_lock_value(std::string_view text) {
  LockValue value{.state = LockValue::State::held};
  for (std::size_t end = text.find(';'); end != std::string_view::npos; end = text.find(';')) {
    const std::string_view field = text.substr(0, end);
    text.remove_prefix(end + 1);
    if (const std::size_t equals = field.find('='); equals != std::string_view::npos)
      read_field(value, field.substr(0, equals), field.substr(equals + 1));
  }
  return value;
}

}  // namespace norikv::core
