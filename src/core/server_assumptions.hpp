#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <norikv/types.hpp>

/// What the core assumes about NoriKV 0.1.0, each with its measurement (one node on loopback unless stated). Two more
/// assumptions are defaults of options: `WriteOptions::lane_settle` and `LimitOptions::entry_bytes`.
namespace norikv::core::server {

// --- commits ---

/// The server commits at this interval, and polls for the commit every 50 ms. Measured: consecutive puts take 104 to
/// 157 ms, 154 ms in the median.
inline constexpr Duration commit_interval = std::chrono::milliseconds{150};

/// A faster answer has not waited for a commit: the first poll is after 50 ms, and a get takes 0.3 ms.
inline constexpr Duration fastest_commit = std::chrono::milliseconds{40};

/// A server with real terms is taken to commit at intervals too, once so many writes in a row were no faster.
inline constexpr std::uint32_t writes_that_show_commits = 3;

/// A server that takes longer may have been frozen: the slowest put above, and a margin.
inline constexpr Duration slowest_prompt_answer = std::chrono::milliseconds{200};

/// The time that a write must have left to be answered and read back, each of which can be that slow.
inline constexpr Duration time_for_a_write = 2 * slowest_prompt_answer;

/// For so long after an acknowledgement nobody can have overwritten the write, because the next commit is at least
/// 100 ms away (the interval less one poll). That is false after a pause of the server: its timer keeps its phase, so
/// commits were seen 31 ms apart, and the second can precede the acknowledgement. No shorter window excludes that.
inline constexpr Duration read_back_window = commit_interval / 2;

/// The longest random delay of a contended write. Within 100 ms of a reply it avoids the next commit, during which the
/// server would compare against an outdated version; that leaves 40 ms for its first read and a busy machine.
inline constexpr Duration contention_jitter = std::chrono::milliseconds{60};

/// A write that follows an acknowledgement within this time joins the next commit, as do those of all other clients
/// that were answered with it.
inline constexpr Duration longest_lockstep_gap = std::chrono::milliseconds{100};

/// The random pause before a replaced write is sent again. The last write of a commit stays, so a repetition should
/// tend to follow the contended writes above.
inline constexpr Duration shortest_repetition_pause = std::chrono::milliseconds{40};
inline constexpr Duration longest_repetition_pause = std::chrono::milliseconds{120};
/// Measured with three programs on two keys: 1, 3 and 8 repetitions left 2, 1 and 0 of 12 anomalies.
inline constexpr std::uint32_t max_repetitions = 8;

/// For so long a read stands for the key's current state: keys change only at commits, and 14 of 15 such spans contain
/// none.
inline constexpr Duration read_stays_fresh = std::chrono::milliseconds{10};

/// How long after a conditional write its key is read once more. If a commit has come between the check of the
/// condition and the write, the write's own commit is an interval later, and until then the key shows what the write
/// will overwrite. It is as late as it can be before the first poll, which allows for a slow server.
inline constexpr Duration recheck_delay = std::chrono::milliseconds{45};

/// The entry that such a recheck finds may instead have replaced the write in its own commit. The first poll then
/// answers the write within this time of the recheck. Measured: it comes 51 to 55 ms after the write.
inline constexpr Duration wait_for_first_poll = std::chrono::milliseconds{17};

/// A correction must arrive within this time of the check of the write's condition, to join the write's commit.
inline constexpr Duration time_for_correction = commit_interval - std::chrono::milliseconds{25};

/// Between the two copies of a correction, so that they do not collide with each other or with the same other write.
inline constexpr Duration correction_gap = std::chrono::milliseconds{12};

// --- lost writes ---

/// Whether an acknowledgement is from NoriKV 0.1.0, which loses writes and commits at intervals. Observed: it always
/// answers with term 0, also after elections. The term identifies that server; it is not the cause of the losses.
[[nodiscard]] constexpr bool has_placeholder_term(Version acknowledged) { return acknowledged.term == 0; }

/// Writes per second and shard that do not collide. Measured: of 40 pairs of puts 0, 2, 5 and 10 ms apart, 34, 6, 1 and
/// 0 lost a write.
inline constexpr double safe_write_rate = 100;
/// Measured: with writes 1 ms apart 9 % are lost, at 0.5 ms 47 %, and fewer are stored per second.
inline constexpr double highest_write_rate = 1000;
/// Repeated losses slow a client down to this rate at most.
inline constexpr double lowest_write_rate = 20;
/// The rate rises by this many writes per second with each write that is stored.
inline constexpr double rate_increase = 0.6;
/// The part of the rate that a loss takes away. At 500 writes per second the rate is steady if one write in 30 is lost.
inline constexpr double rate_decrease = 0.035;
/// The same for a repeatable write, and the limit of that step in writes per second. The rate is then steady if one
/// write in 5 is lost, which stores the most per second. Below 500 per second it is steady with more losses, up to one
/// in 2, so a slow client speeds up while a fast one that collides with it slows down.
inline constexpr double cheap_rate_decrease = 0.005;
inline constexpr double largest_cheap_decrease = 2.5;
/// In a fast start the rate rises by this much with each stored write, so it doubles with each commit. It stops at a
/// rate at which a client that writes alone loses about one write in 100.
inline constexpr double fast_start_increase = 8;
inline constexpr double highest_fast_start_rate = 600;

/// A write collides only with those of the same few milliseconds, so with one of so many latest writes of its shard.
inline constexpr std::size_t max_colliding_writes = 64;
/// More writes than a node stores in a second.
inline constexpr std::size_t max_writes_per_second = 4096;

/// So many losses in a row are unlikely to be collisions, which need two repetitions within about 5 ms of the
/// `contention_jitter`. Observed: a shard that is restarted after about 74 MB of writes drops every write.
inline constexpr std::uint32_t losses_of_a_dropping_shard = 3;
/// After so many the client warns, and advises against a retry.
inline constexpr std::uint32_t losses_beyond_doubt = 2 * losses_of_a_dropping_shard;

// --- restarts and elections ---

/// A node that answered less than this ago is still the same process: it listens about 0.6 s after its start.
inline constexpr Duration shortest_restart = std::chrono::milliseconds{500};

/// The server opens shard 0 before it listens. It opens every other shard inside the first request for it. If that is
/// cancelled, the replay of the shard's log runs on and is then dropped, which can damage the shard.
[[nodiscard]] constexpr bool opens_on_request(std::uint32_t shard) { return shard != 0; }

/// How long that request is left running. Measured: a replay takes up to 120 us of CPU time for each write, so the
/// 880,000 small writes that survive a restart need over 100 s, and several times that on a busy machine.
inline constexpr Duration opening_timeout = std::chrono::minutes{15};

/// For so long an opening, or another delay with a known cause, can extend a timeout. Measured: an opening takes 3 s
/// after 50,000 small writes, and after SIGKILL about 0.7 s of CPU time for any shard.
inline constexpr Duration longest_opening = std::chrono::seconds{60};

/// A shard that has just been opened refuses requests for at least this long, which is its shortest election timeout.
/// So a request that is served sooner has not opened its shard. Measured: 0.15 to 0.4 s.
inline constexpr Duration shortest_election = std::chrono::milliseconds{150};

/// How many shards a node can open at once. Measured on 2 processors: 15 openings after SIGKILL leave it responsive,
/// but with 99 it sends nothing for so long that its connections count as dead, which cancels all of them.
inline constexpr std::size_t max_openings = 16;

/// Rounds of a leader search that cover an election; they take 1.7 s. Measured: a new shard elects in 0.36 s, and three
/// nodes replace a killed leader in 0.35 to 0.8 s.
inline constexpr std::uint32_t rounds_of_an_election = 16;

/// Two nodes that claim a shard for this long are not in an election: three views, and three times the longest above.
inline constexpr Duration lasting_rivalry = std::chrono::seconds{3};

// --- flushes ---

/// A shard applies no write while it flushes, and fails its reads with this text if that takes more than 150 ms.
inline constexpr std::string_view text_of_slow_flush = "Timeout waiting for state machine to apply";

/// For so long such failures keep a client waiting for the lock. Measured: the first flush after a restart holds the
/// whole replayed log, and took 2.6 s for 40 MB on a busy machine.
inline constexpr Duration longest_flush = std::chrono::seconds{60};

// --- topology views ---

/// A node sends a view at this interval, even if nothing has changed. Observed: NoriKV 0.1.0 does so, although its
/// source intends a view only after a change. The client depends on it: it takes a stream without views for a silent
/// node (`ConnectionOptions::silence`), and it proves the number of shards by views that follow an answer.
inline constexpr Duration view_interval = std::chrono::seconds{1};

/// When a view was certainly made after an answer. The first one may have been on its way, and after a stall several
/// old ones arrive together.
inline constexpr std::uint32_t views_for_proof = 2;
inline constexpr Duration time_for_proof = view_interval / 4;

/// How long a busy client usually needs to be certain of the number of shards: three views, and a margin.
inline constexpr Duration time_to_learn_shard_count = 4 * view_interval;

// --- gossip ---

/// The time that a change of a member usually needs to reach the other nodes: two of their probes, one a second.
inline constexpr Duration gossip_delay = std::chrono::seconds{2};

}  // namespace norikv::core::server
