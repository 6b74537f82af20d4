#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/error.hpp>
#include <norikv/options.hpp>
#include <norikv/update.hpp>

#include "util/make_error.hpp"

// Pure validation of user input. An error is `invalid_argument` and names the field.
namespace norikv::client {

using util::invalid_option;

/// Clusters use at most 65,536 shards in practice; each shard costs a few bytes per node.
inline constexpr std::uint32_t max_total_shards = 1u << 20;

/// Gives the options the values that apply. A time-out or cap of `Duration::max()` is no limit: it becomes
/// `max_duration`. Ordered writes are not combined.
void normalize(ClientOptions& options);
[[nodiscard]] std::optional<Error> check(const ClientOptions& options);

[[nodiscard]] std::optional<Error> check_nodes(const std::vector<std::string>& nodes);
/// Strips white space around node addresses; the checks ignore it.
void trim(std::vector<std::string>& nodes);
[[nodiscard]] std::optional<Error> check_key(std::string_view key, std::string_view prefix = {});
[[nodiscard]] std::optional<Error> check_value(std::string_view value);
/// Key and value of one write together, against `LimitOptions::entry_bytes`.
[[nodiscard]] std::optional<Error> check_entry(std::size_t key_size, std::size_t value_size,
                                               const std::optional<Duration>& ttl, std::size_t limit);
/// `not_supported` unless the caller knows that the server does not enforce it.
[[nodiscard]] std::optional<Error> check_ttl(std::string_view field, const std::optional<Duration>& ttl,
                                             bool unenforced);

/// A condition of a put: a version, or `absent`.
[[nodiscard]] std::optional<Error> check_precondition(std::string_view field, const Precondition& precondition);
/// A condition of a remove; `not_supported` unless the caller knows that the server does not enforce it.
[[nodiscard]] std::optional<Error> check_remove_precondition(const Precondition& precondition, bool unenforced);
[[nodiscard]] std::optional<Error> check_update(const UpdateOptions& options, bool has_function);
/// Checks the value and TTL returned by an update function.
[[nodiscard]] std::optional<Error> check_change(const Change& change, bool unenforced);

/// Checks that `text` is UTF-8, as a protobuf `string` requires. `what` names it in the error.
[[nodiscard]] std::optional<Error> check_text(std::string_view what, std::string_view text);
[[nodiscard]] std::optional<Error> check_text_option(std::string_view field, std::string_view text);

/// The effective deadline of an operation submitted at `now`: the earlier of its timeout and its deadline. Error: a
/// timeout that is not positive or longer than `max_duration`, unless it is `Duration::max()`: no limit.
[[nodiscard]] Result<TimePoint> deadline_of(const std::optional<Duration>& timeout,
                                            const std::optional<TimePoint>& deadline, Duration default_timeout,
                                            TimePoint now);

[[nodiscard]] inline Error invalid(std::string_view message) {
  return util::make_error(ErrorCode::invalid_argument, message);
}

}  // namespace norikv::client
