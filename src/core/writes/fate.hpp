#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <norikv/types.hpp>

namespace norikv::core {

/// Of NoriKV 0.1.0.
inline constexpr Duration commit_interval = std::chrono::milliseconds{150};

/// What a key had before it was written.
struct Before {
  std::optional<Version> version;        ///< None: the key was missing.
  std::optional<std::uint64_t> value{};  ///< Its hash, if it is known.
};
[[nodiscard]] Before before_of(const std::optional<Entry>& entry);

/// A write that the server has acknowledged, and which may be lost all the same; or one that it has not answered.
struct WriteFacts {
  bool answered = true;
  bool removes = false;
  bool conditional = false;   ///< It took effect only if nobody else has written meanwhile.
  bool has_user_key = false;  ///< Under an idempotency key that the user chose: it is never sent under another.
  bool interrupted = false;   ///< A read-back has failed: the node may have been restarted.
  Version version{};          ///< That it was acknowledged with.
  std::optional<Duration> ttl{};
  std::optional<Before> before{};  ///< None: the key was not read.
  Duration round_trip{};           ///< How long the way to the server and back takes, at least.
  TimePoint sent{};
  TimePoint at{};                              ///< When the acknowledgement came, at the earliest.
  bool may_be_built_on = false;                ///< An attempt before this one may have taken effect, at any time.
  Duration typical_latency = commit_interval;  ///< How long writes take here that take effect.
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
/// | another entry                        | replaced                       | replaced; unknown if `interrupted` |
/// | nothing                              | lost                           | unknown                    |
/// | the old bytes under another version  | replaced                       | unknown (the node is back) |
///
/// A write that took effect must not be called lost or a conflict, since others may have built on it. Their writes take
/// as long as is usual, on NoriKV 0.1.0 up to 150 ms (a commit tick), so a key that has changed tells something only
/// for that long, half a tick at most, and nothing if the server itself was slow. `own`: the entry has the bytes of the
/// write, and they are its own.
///
/// A write whose time to live may be over is never lost: it may have expired, and an older entry can then show again.
///
/// A write without an answer is judged when it can't be applied any more. It is lost if the key is as it was before (a
/// key that is missing still may have been written and removed meanwhile; that is taken for the rarer case), kept if
/// its own bytes are there, and unknown otherwise: another entry may have come after it or in its place.
[[nodiscard]] Fate fate_of(const WriteFacts& write, const std::optional<Entry>& found, bool own, TimePoint now);
/// Half a commit interval: for so long after an acknowledgement nobody else can have overwritten the write.
inline constexpr Duration read_back_window = std::chrono::milliseconds{75};
/// A commit interval and a margin: a server that takes longer may have been frozen.
inline constexpr Duration slowest_prompt_answer = std::chrono::milliseconds{200};

}  // namespace norikv::core
