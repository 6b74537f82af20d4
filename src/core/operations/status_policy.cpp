#include "core/operations/status_policy.hpp"

#include <algorithm>
#include <charconv>
#include <string_view>

#include "core/grpc_status.hpp"
#include "util/text.hpp"

namespace norikv::core {
namespace {

using enum grpc_status::Code;

/// What has ended an attempt.
enum class Source : std::uint8_t {
  unsent,  ///< The transport, before anything left this process.
  goaway,  ///< A GOAWAY that names the request as not taken.
  proxy,   ///< An answer without `grpc-status`; `Row::status` is its HTTP status.
  reset,   ///< A reset of the stream with a status that would mean more from the node. A proxy can send it.
  limit,   ///< A message above a size limit.
  /// A status of the node, or of the transport after sending. Includes REFUSED_STREAM, which HAProxy also sends for
  /// requests that it has forwarded.
  grpc,
};

/// Can the attempt have taken effect?
enum class Applied : std::uint8_t {
  no,
  maybe,
  /// Maybe, if the node had led the shard and names no successor: a leader that is deposed while it waits for a commit
  /// refuses the write, and its successor commits it.
  if_deposed,
};

struct Row {
  Source source;
  int status;
  std::string_view text;  // the start of the server's message; with a leading *, any part of it
  Applied applied;
  Failure failure;
  ErrorCode code;
};

constexpr int any_status = -1;

// The first row that matches applies.
// clang-format off
constexpr Row outcomes[] = {
  {Source::unsent, deadline_exceeded, "",        Applied::no,    Failure::unavailable, ErrorCode::deadline_exceeded},
  {Source::unsent, any_status, "",               Applied::no,    Failure::unavailable, ErrorCode::unavailable},
  {Source::goaway, deadline_exceeded, "",        Applied::no,    Failure::unavailable, ErrorCode::deadline_exceeded},
  {Source::goaway, any_status, "",               Applied::no,    Failure::unavailable, ErrorCode::unavailable},

  // A proxy checks credentials, size and rate before it forwards. Other statuses can follow a forwarded request: nginx
  // answers 404 or 403 after a timeout if it can't read its error page.
  {Source::proxy, 401, "",                       Applied::no,    Failure::permanent,   ErrorCode::unauthenticated},
  {Source::proxy, 413, "",                       Applied::no,    Failure::permanent,   ErrorCode::out_of_range},
  {Source::proxy, 429, "",                       Applied::no,    Failure::throttled,   ErrorCode::throttled},
  {Source::proxy, 403, "",                       Applied::maybe, Failure::permanent,   ErrorCode::permission_denied},
  {Source::proxy, any_status, "",                Applied::maybe, Failure::ambiguous,   ErrorCode::unavailable},

  // gRPC's status for INADEQUATE_SECURITY. Unlike the node's own, it says nothing about the request.
  {Source::reset, permission_denied, "",         Applied::maybe, Failure::permanent,   ErrorCode::permission_denied},
  {Source::reset, any_status, "",                Applied::maybe, Failure::ambiguous,   ErrorCode::unavailable},
  {Source::limit, any_status, "",                Applied::maybe, Failure::permanent,   ErrorCode::out_of_range},

  // A put compares versions before it appends to the log. "Not leader" is the text of the Vector service.
  {Source::grpc, unavailable, "NOT_LEADER: CAS", Applied::no,    Failure::not_leader,  ErrorCode::not_leader},
  {Source::grpc, unavailable, "NOT_LEADER",      Applied::if_deposed, Failure::not_leader,  ErrorCode::not_leader},
  {Source::grpc, unavailable, "Not leader",      Applied::if_deposed, Failure::not_leader,  ErrorCode::not_leader},
  {Source::grpc, failed_precondition, "NOT_LEADER: CAS",
                                                 Applied::no,    Failure::not_leader,  ErrorCode::not_leader},
  {Source::grpc, failed_precondition, "NOT_LEADER",
                                                 Applied::if_deposed, Failure::not_leader,  ErrorCode::not_leader},
  {Source::grpc, failed_precondition, "Not leader",
                                                 Applied::if_deposed, Failure::not_leader,  ErrorCode::not_leader},

  // The server refuses these before it appends.
  {Source::grpc, failed_precondition, "",        Applied::no,    Failure::permanent,   ErrorCode::precondition_failed},
  {Source::grpc, internal, "Failed to check current version",
                                                 Applied::no,    Failure::unavailable, ErrorCode::server_error},
  {Source::grpc, invalid_argument, "Unknown consistency level",
                                                 Applied::no,    Failure::unknown_level, ErrorCode::invalid_argument},
  {Source::grpc, invalid_argument, "",           Applied::no,    Failure::permanent,   ErrorCode::invalid_argument},
  {Source::grpc, out_of_range, "",               Applied::no,    Failure::permanent,   ErrorCode::out_of_range},
  {Source::grpc, permission_denied, "",          Applied::no,    Failure::permanent,   ErrorCode::permission_denied},
  {Source::grpc, unauthenticated, "",            Applied::no,    Failure::permanent,   ErrorCode::unauthenticated},
  {Source::grpc, unimplemented, "",              Applied::no,    Failure::permanent,   ErrorCode::not_supported},

  // No answer. The server's own timer says CANCELLED where others say DEADLINE_EXCEEDED.
  {Source::grpc, deadline_exceeded, "",          Applied::maybe, Failure::ambiguous,   ErrorCode::deadline_exceeded},
  {Source::grpc, cancelled, "Timeout expired",   Applied::maybe, Failure::ambiguous,   ErrorCode::deadline_exceeded},
  {Source::grpc, cancelled, "",                  Applied::maybe, Failure::ambiguous,   ErrorCode::unavailable},
  {Source::grpc, unavailable, "",                Applied::maybe, Failure::ambiguous,   ErrorCode::unavailable},

  // Other failures. gRPC servers say "larger than" for a request above their size limit.
  {Source::grpc, resource_exhausted, "*larger than",
                                                 Applied::maybe, Failure::permanent,   ErrorCode::out_of_range},
  {Source::grpc, resource_exhausted, "",         Applied::maybe, Failure::throttled,   ErrorCode::throttled},
  {Source::grpc, internal, "",                   Applied::maybe, Failure::ambiguous,   ErrorCode::server_error},
  {Source::grpc, not_found, "",                  Applied::maybe, Failure::permanent,   ErrorCode::not_found},
  {Source::grpc, already_exists, "",             Applied::maybe, Failure::permanent,   ErrorCode::already_exists},
  {Source::grpc, aborted, "",                    Applied::maybe, Failure::permanent,   ErrorCode::aborted},
  {Source::grpc, data_loss, "",                  Applied::maybe, Failure::permanent,   ErrorCode::data_loss},
  {Source::grpc, any_status, "",                 Applied::maybe, Failure::permanent,   ErrorCode::unknown},
};
// clang-format on

Source source_of(const Reply& reply) {
  if (reply.sent == Sent::not_sent) return Source::unsent;
  if (reply.sent == Sent::refused_unprocessed) return Source::goaway;
  if (reply.http_status != 0) return Source::proxy;
  if (reply.incident == Incident::stream_reset && (reply.status == internal || reply.status == permission_denied))
    return Source::reset;
  return reply.incident == Incident::too_large ? Source::limit : Source::grpc;
}

ErrorCause cause_of(const Reply& reply) {
  if (reply.incident == Incident::connection_refused) return ErrorCause::connection_refused;
  if (reply.sent == Sent::not_sent && reply.status == unavailable) return ErrorCause::no_connection;
  return reply.http_status != 0 ? ErrorCause::proxy_answer : ErrorCause::none;
}

const Row& row_of(const Reply& reply) {
  const Source source = source_of(reply);
  const int status = source == Source::proxy ? reply.http_status : reply.status;
  return *std::ranges::find_if(outcomes, [&](const Row& row) {
    if (row.source != source || (row.status != status && row.status != any_status)) return false;
    return row.text.starts_with('*') ? reply.message.find(row.text.substr(1)) != std::string::npos
                                     : reply.message.starts_with(row.text);
  });
}

// A name of the leader in a reply's metadata; empty if there is none.
std::string_view leader_hint(const Metadata& metadata) {
  for (const auto& [key, value] : metadata) {
    if ((key == "leader-hint" || key == "x-norikv-leader") && !value.empty()) return value;
  }
  return {};
}

// A server without the service answers UNIMPLEMENTED with no message.
void explain_missing_service(Verdict& verdict, const Reply& reply, wire::Method method) {
  if (reply.status != unimplemented || !reply.message.empty()) return;
  if (wire::is_vector(method)) verdict.detail = "the Vector service is not available on this server";
  if (wire::is_admin(method)) verdict.detail = "the Admin service is not available on this server";
}

// The vector store reports invalid requests (unknown namespace, wrong dimensions) as INTERNAL. Except for timeouts,
// these errors are permanent.
void refine_vectors(Verdict& verdict, const Reply& reply, wire::Method method) {
  if (reply.status == not_found && method != wire::Method::vector_get) verdict.failure = Failure::permanent;
  const std::string_view text = reply.message;
  if (reply.status != internal || !text.starts_with("Failed to ") || text.find("Timeout") != text.npos) return;
  verdict.failure = Failure::permanent;
  verdict.do_not_retry = true;
  if (effect_of(method) == Effect::read && text.find("not yet implemented") != text.npos)
    verdict.code = ErrorCode::not_supported;
}

// "Shard 3 is not leader on this node. Leader: Some(NodeId("node1-shard3"))". A node that does not have the shard does
// not lead it either.
void refine_admin(Verdict& verdict, const Reply& reply) {
  const std::string_view text = reply.message;
  const bool elsewhere = reply.status == failed_precondition && text.contains("is not leader on this node");
  if (!elsewhere && reply.status != not_found) return;
  verdict.failure = Failure::not_leader;
  verdict.code = elsewhere ? ErrorCode::not_leader : ErrorCode::not_found;
  verdict.applied_unknown = false;
  constexpr std::string_view before = "Some(NodeId(\"";
  const std::size_t found = elsewhere ? text.find(before) : std::string_view::npos;
  if (found == std::string_view::npos) return;
  const std::string_view rest = text.substr(found + before.size());
  verdict.leader = rest.substr(0, std::min(rest.find('"'), rest.size()));
}

}  // namespace

Verdict classify(const Reply& reply, wire::Method method, Role role) {
  // Administration appends nothing to the log.
  Verdict verdict = classify(reply, effect_of(method), wire::is_admin(method) ? Role::unknown : role);
  if (source_of(reply) != Source::grpc) return verdict;
  explain_missing_service(verdict, reply, method);
  if (wire::is_vector(method)) refine_vectors(verdict, reply, method);
  if (wire::is_admin(method)) refine_admin(verdict, reply);
  return verdict;
}

Verdict classify(const Reply& reply, Effect effect, Role role) {
  const Row& row = row_of(reply);
  Verdict verdict;
  verdict.failure = row.code == ErrorCode::not_found && effect == Effect::read ? Failure::missing : row.failure;
  verdict.code = row.code;
  verdict.cause = cause_of(reply);
  verdict.leader = leader_hint(reply.metadata);
  const bool deposed = row.applied == Applied::if_deposed && role == Role::leader && verdict.leader.empty();
  verdict.applied_unknown = effect == Effect::write && (row.applied == Applied::maybe || deposed);
  verdict.node_answered = row.code != ErrorCode::unavailable && row.code != ErrorCode::deadline_exceeded;
  verdict.reconnecting = row.source == Source::goaway || reply.incident == Incident::goaway;
  if (row.code == ErrorCode::precondition_failed && reply.message.starts_with("Version mismatch"))
    verdict.mismatch = parse_version_mismatch(reply.message);
  verdict.pause = parse_pushback(reply.metadata);
  verdict.detail = util::one_line(reply.message);
  return verdict;
}

Verdict verdict_of(ErrorCode code, std::string_view detail) {
  Verdict verdict;
  verdict.code = code;
  verdict.detail = detail;
  return verdict;
}

Verdict malformed(std::string_view detail, Effect effect) {
  Verdict verdict = verdict_of(ErrorCode::protocol, detail);
  verdict.failure = Failure::permanent;
  verdict.applied_unknown = effect == Effect::write;
  verdict.node_answered = true;
  return verdict;
}

Duration parse_pushback(const Metadata& metadata) {
  for (const auto& [key, value] : metadata) {
    if (key != "grpc-retry-pushback-ms") continue;
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
    const bool readable = error == std::errc{} && end == value.data() + value.size();
    constexpr std::int64_t longest = std::chrono::duration_cast<std::chrono::milliseconds>(max_pushback).count();
    return std::chrono::milliseconds{!readable || number < 0 ? longest : std::min(number, longest)};
  }
  return Duration{0};
}

std::optional<VersionMismatch> parse_version_mismatch(std::string_view text) {
  std::uint64_t numbers[4] = {};
  for (std::uint64_t& number : numbers) {
    const std::size_t sign = text.find('=');
    if (sign == std::string_view::npos) return std::nullopt;
    text.remove_prefix(sign + 1);
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc{}) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  }
  return VersionMismatch{Version{numbers[0], numbers[1]}, Version{numbers[2], numbers[3]}};
}

}  // namespace norikv::core
