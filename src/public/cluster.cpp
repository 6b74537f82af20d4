#include <norikv/cluster.hpp>

namespace norikv {

std::string_view to_string(NodeHealth health) noexcept {
  switch (health) {
    case NodeHealth::unknown:
      return "unknown";
    case NodeHealth::up:
      return "up";
    case NodeHealth::suspect:
      return "suspect";
    case NodeHealth::down:
      return "down";
  }
  return "unknown";
}

std::string_view to_string(MemberState state) noexcept {
  switch (state) {
    case MemberState::alive:
      return "alive";
    case MemberState::suspected:
      return "suspected";
    case MemberState::failed:
      return "failed";
    case MemberState::left:
      return "left";
  }
  return "unknown";
}

std::string_view to_string(MemberChange change) noexcept {
  switch (change) {
    case MemberChange::joined:
      return "joined";
    case MemberChange::suspected:
      return "suspected";
    case MemberChange::failed:
      return "failed";
    case MemberChange::recovered:
      return "recovered";
    case MemberChange::left:
      return "left";
  }
  return "unknown";
}

std::string_view to_string(LeaderSource source) noexcept {
  switch (source) {
    case LeaderSource::none:
      return "none";
    case LeaderSource::view:
      return "view";
    case LeaderSource::hint:
      return "hint";
    case LeaderSource::answer:
      return "answer";
    case LeaderSource::refusal:
      return "refusal";
  }
  return "unknown";
}

std::string_view to_string(Availability availability) noexcept {
  switch (availability) {
    case Availability::available:
      return "available";
    case Availability::unavailable:
      return "unavailable";
    case Availability::unknown:
      break;
  }
  return "unknown";
}

std::string_view to_string(ConnectionState state) noexcept {
  switch (state) {
    case ConnectionState::connecting:
      return "connecting";
    case ConnectionState::connected:
      return "connected";
    case ConnectionState::lost:
      return "lost";
    case ConnectionState::backing_off:
      return "backing_off";
    case ConnectionState::silent:
      return "silent";
  }
  return "unknown";
}

std::string_view to_string(WarningKind kind) noexcept {
  switch (kind) {
    case WarningKind::write_collision:
      return "write_collision";
    case WarningKind::shard_count_mismatch:
      return "shard_count_mismatch";
    case WarningKind::writes_dropped:
      return "writes_dropped";
    case WarningKind::shard_count_unchecked:
      return "shard_count_unchecked";
    case WarningKind::opening_without_lock:
      return "opening_without_lock";
    case WarningKind::rival_leaders:
      return "rival_leaders";
    case WarningKind::no_topology_stream:
      return "no_topology_stream";
  }
  return "unknown";
}

}  // namespace norikv
