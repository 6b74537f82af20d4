#pragma once

#include <cstdint>
#include <optional>

#include <norikv/types.hpp>

#include "core/server_assumptions.hpp"

namespace norikv::core {

/// The state of a key before a write.
struct Before {
  std::optional<Version> version;        ///< None: the key was missing.
  std::optional<std::uint64_t> value{};  ///< The hash of the value, if known.
};
[[nodiscard]] Before before_of(const std::optional<Entry>& entry);

/// The input of `fate_of`: a write that was acknowledged but may be lost, or that was not answered.
struct WriteFacts {
  bool answered = false;  ///< It was acknowledged, and no read-back has disproved that.
  bool removes = false;
  bool conditional = false;     ///< It must take effect only if the key has not changed.
  bool has_user_key = false;    ///< The user chose its idempotency key, so it is never resent under a new one.
  bool interrupted = false;     ///< A read-back has failed: the node may have been restarted.
  bool leader_changed = false;  ///< Since the acknowledgement.
  Version version{};            ///< From the acknowledgement.
  std::optional<Duration> ttl{};
  std::optional<Before> before{};  ///< None: the key was not read.
  Duration round_trip{};           ///< The shortest one measured to the node.
  TimePoint sent{};
  TimePoint at{};                ///< When the acknowledgement came, at the earliest.
  bool may_be_built_on = false;  ///< Other clients may have seen its value before the acknowledgement.
  Duration typical_latency = server::commit_interval;  ///< The average of confirmed writes.
};

/// The outcome of a write according to its read-back.
enum class Fate : std::uint8_t {
  kept,      ///< It is stored, or was until it expired.
  replaced,  ///< Another write is stored, from the same commit or a later one.
  lost,      ///< It did not take effect, and may be sent again.
  conflict,  ///< Another write is stored, so the condition does not hold.
  unknown,   ///< It is not visible, but may have taken effect.
};

/// Determines the outcome of a write from the second read of its key, the read-back. For a put without a condition:
///
/// | the second read finds                | soon after the acknowledgement | later, or after a restart  |
/// |--------------------------------------|--------------------------------|----------------------------|
/// | its own bytes under a new version    | kept                           | kept                       |
/// | the version of the first read        | lost                           | lost                       |
/// | another entry                        | replaced                       | replaced; unknown if `interrupted` |
/// | nothing                              | lost                           | unknown                    |
/// | the old bytes under another version  | replaced                       | unknown (the node is back) |
///
/// Before any other rule, a version below that of the first read means unknown, whatever the bytes. After a
/// change of leader every result but kept is unknown, because a new leader serves old values until its first commit.
///
/// A write that took effect must never be reported as lost or as a conflict, because other clients may have used its
/// value. Their writes take the typical latency, on NoriKV 0.1.0 up to one commit interval. So a changed key is
/// conclusive only for that long, at most `read_back_window`, and never if the server itself was slow. `own`: the entry
/// has the write's bytes and is not attributed to another client.
///
/// A write that may have expired is never reported as lost, because expiry can uncover an older entry.
///
/// An unanswered write is judged once it can no longer be applied. It is lost if the key is unchanged (ignoring the
/// rare case that a missing key was written and removed meanwhile), kept if its own bytes are stored, and otherwise
/// unknown, because another entry may have overwritten it.
[[nodiscard]] Fate fate_of(const WriteFacts& write, const std::optional<Entry>& found, bool own, TimePoint now);

/// Whether nobody can have seen a write whose fate is `replaced`, so that it may be sent again. It holds only where a
/// conditional write would count as a conflict.
[[nodiscard]] bool was_never_visible(const WriteFacts& write, const std::optional<Entry>& found, TimePoint now);

}  // namespace norikv::core
