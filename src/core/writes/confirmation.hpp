#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>

#include <norikv/types.hpp>

#include "core/ids.hpp"

namespace norikv::core {

/// What a key had before it was written.
struct Before {
  std::optional<Version> version;        ///< None: the key was missing.
  std::optional<std::uint64_t> value{};  ///< Its hash, if it is known.
};
[[nodiscard]] Before before_of(const std::optional<Entry>& entry);

/// A write that the server has acknowledged, and which may be lost all the same; or one that it has not answered.
struct Acknowledged {
  bool answered = true;
  bool removes = false;
  bool conditional = false;  ///< It took effect only if nobody else has written meanwhile.
  bool repeatable = true;    ///< Not under an idempotency key that the user chose.
  std::optional<Duration> ttl{};
  std::optional<Before> before{};  ///< None: the key was not read.
  Duration round_trip{};           ///< How long the way to the server and back takes, at least.
  TimePoint sent{};
  TimePoint at{};                                   ///< When the acknowledgement came, at the earliest.
  bool may_be_built_on = false;                     ///< An attempt before this one may have taken effect, at any time.
  Duration usual = std::chrono::milliseconds{150};  ///< How long writes take here that take effect.
};

/// What became of it.
enum class Fate : std::uint8_t {
  kept,      ///< It is there, or was until its time to live was over.
  replaced,  ///< Another write came right after it.
  lost,      ///< It did not take effect, and may be sent again.
  conflict,  ///< Somebody else's write is there, and its condition does not hold.
  unknown,   ///< It is not there, and may have been.
};

/// Judges by a second read of the key. For a put without a condition:
///
/// | the second read finds                | soon after the acknowledgement | later, or after a restart  |
/// |--------------------------------------|--------------------------------|----------------------------|
/// | its own bytes under a new version    | kept                           | kept                       |
/// | the version of the first read        | lost                           | lost                       |
/// | another entry                        | replaced                       | replaced                   |
/// | nothing                              | lost                           | unknown                    |
/// | the old bytes under another version  | replaced                       | unknown (the node is back) |
///
/// A write that took effect must not be called lost or a conflict, since others may have built on it. Their writes take
/// as long as is usual, on NoriKV 0.1.0 up to 150 ms (a commit tick), so a key that has changed tells something only
/// for that long, half a tick at most, and nothing if the server itself was slow. `own`: the entry has the bytes of the
/// write, and they are its own.
///
/// A write without an answer is judged when it can't be applied any more. It is lost if the key is as it was before (a
/// key that is missing still may have been written and removed meanwhile; that is taken for the rarer case), kept if
/// its own bytes are there, and unknown otherwise: another entry may have come after it or in its place.
[[nodiscard]] Fate fate_of(const Acknowledged& write, const std::optional<Entry>& found, bool own, TimePoint now);
/// Half a commit interval: for so long after an acknowledgement nobody else can have overwritten the write.
inline constexpr Duration read_back_window = std::chrono::milliseconds{75};
/// A commit interval and a margin: a server that takes longer may have been frozen.
inline constexpr Duration slowest_prompt_answer = std::chrono::milliseconds{200};

/// Tells a conditional write's own bytes from the same bytes that somebody else has written at the same moment, as
/// programs do that raise a counter.
///
/// NoriKV 0.1.0 answers a write with its number in the shard's log and a read with the number in its store. Their
/// difference is the same for all writes of a shard as long as the server runs, and larger if the entry belongs to a
/// later write. It can be smaller, if the write is lost and an earlier one has stored the same bytes, but that is rare:
/// what is seen much less often than another difference does not count. What a key had before a write is earlier in the
/// log than the write, which tells how small the difference can be at least. A restart changes it: it is known as long
/// as the same topology stream is open, or without one for less than a restart takes.
class EntryOwners {
 public:
  /// Whether an entry with the bytes of a write is the one that the write made; in doubt it is, because a write that
  /// took effect must not be repeated. `stream`: that to the shard's leader when the write was acknowledged, `at`. (The
  /// server may have been started again before the key was read.) `before`: what the key had when it was read before
  /// the write.
  [[nodiscard]] bool is_own(std::uint32_t shard, const std::optional<Version>& before, Version acknowledged,
                            Version found, std::optional<WatchId> stream, TimePoint sent, TimePoint at);
  /// Whether the difference is not known for certain, and the shard's last write, a moment ago, may have been somebody
  /// else's. Clients that go on in step would take each other's writes for their own again and again.
  [[nodiscard]] bool in_doubt(std::uint32_t shard, TimePoint now) const;

 private:
  struct Shard {
    std::map<std::int64_t, std::uint32_t> differences{};            // and how often each was seen
    std::int64_t least = std::numeric_limits<std::int64_t>::min();  // that is possible
    std::optional<WatchId> stream{};
    TimePoint seen{};
    bool is_certain = false;
  };
  static constexpr Duration restart = std::chrono::milliseconds{500};
  static constexpr Duration step = std::chrono::milliseconds{100};  // who is in step writes again at once
  static constexpr std::size_t most_differences = 16;               // of a shard
  static constexpr std::uint32_t enough = 3;                        // sightings of a difference rule out a larger one
  std::unordered_map<std::uint32_t, Shard> shards_;
};

}  // namespace norikv::core
