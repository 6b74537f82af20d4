#include "service.hpp"

#include <charconv>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>

#include <norikv/coro.hpp>

namespace service {
namespace {

namespace coro = norikv::coro;
using http::Request;
using http::Response;
using norikv::Client;
using norikv::ErrorCode;

int status_of(const norikv::Error& error) {
  if (error.maybe_applied) return 504;
  if (error.code == ErrorCode::invalid_argument) return 400;
  if (error.code == ErrorCode::precondition_failed) return 409;
  if (error.code == ErrorCode::deadline_exceeded) return 504;
  if (error.code == ErrorCode::cancelled) return 503;  // the caller has left
  return error.advice() == norikv::Advice::do_not_retry ? 500 : 503;
}

Response failure(const norikv::Error& error) {
  Response response{status_of(error), std::string{to_string(error.code)} + "\n"};
  if (error.maybe_applied) response.headers["Maybe-Applied"] = "true";
  if (response.status == 503) response.headers["Retry-After"] = "1";
  // The client logs an outage itself. A line for each request would flood the log.
  const bool is_routine = response.status < 500 || error.code == ErrorCode::unavailable ||
                          error.code == ErrorCode::overloaded || error.code == ErrorCode::cancelled;
  if (error.maybe_applied || !is_routine) std::cerr << error.describe() << '\n';
  return response;
}

Response plain(int status, std::string_view text = {}) { return {status, std::string{text}}; }

Response wrong_method(const char* allowed) { return {.status = 405, .headers = {{"Allow", allowed}}}; }

/// Returns nothing if a `%` is not followed by two hexadecimal digits. In a path, `+` does not stand for a space.
std::optional<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t index = 0; index < text.size(); ++index) {
    if (text[index] != '%') {
      decoded += text[index];
      continue;
    }
    const std::string_view digits = text.substr(index + 1, 2);
    unsigned char byte = 0;
    const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16);
    if (parsed.ptr - digits.data() != 2) return std::nullopt;
    decoded += static_cast<char>(byte);
    index += 2;
  }
  return decoded;
}

coro::Task<Response> get(Client& client, const Request& request, std::string_view key) {
  const norikv::GetOptions options{.deadline = request.deadline, .scope = request.scope};
  const auto found = co_await coro::get(client, key, options);
  if (!found) co_return failure(found.error());
  const std::optional<norikv::Entry>& entry = *found;
  if (!entry) co_return plain(404, "no such key\n");
  co_return plain(200, entry->value);
}

coro::Task<Response> put(Client& client, const Request& request, std::string_view key, std::string_view value) {
  const norikv::PutOptions options{.deadline = request.deadline, .scope = request.scope};
  const auto written = co_await coro::put(client, key, value, options);
  if (!written) co_return failure(written.error());
  co_return plain(204);
}

coro::Task<Response> remove(Client& client, const Request& request, std::string_view key) {
  const norikv::RemoveOptions options{.deadline = request.deadline, .scope = request.scope};
  const auto removed = co_await coro::remove(client, key, options);
  if (!removed) co_return failure(removed.error());
  co_return plain(204);
}

// The body names the key to copy from.
coro::Task<Response> copy(Client& client, const Request& request, std::string_view key) {
  const Response source = co_await get(client, request, request.body);
  if (source.status != 200) co_return source;
  co_return co_await put(client, request, key, source.body);
}

Response readiness(const State& state) {
  if (state.availability == norikv::Availability::unavailable) return plain(503, "no node is up\n");
  return plain(200, "ready\n");  // Requests may work even if the availability is unknown.
}

Response member_events(const Client& client, const Request& request) {
  Response response{.content_type = "text/event-stream"};
  response.heartbeat = ":\n\n";  // a comment, which browsers ignore
  response.stream = [&client, scope = request.scope](const http::Send& send) {
    client.members().subscribe({.scope = scope}, [send](const norikv::MemberEvent& event) {
      send("data: " + event.member.id + " " + std::string{to_string(event.change)} + "\n\n");
    });
  };
  return response;
}

}  // namespace

State::State(Client& its_client) : client(its_client) {
  subscription = client.availability().subscribe([this](const auto& event) { availability = event.state; });
}

coro::Task<Response> handle(State& state, const Request& request) {
  Client& client = state.client;
  constexpr std::string_view keys = "/keys/";
  const std::string_view path = request.path;
  const bool is_read = request.method == "GET" || request.method == "HEAD";  // the server omits the body for HEAD
  if (path.starts_with(keys)) {
    const std::optional<std::string> decoded = percent_decoded(path.substr(keys.size()));
    if (!decoded) co_return plain(400, "invalid escape in the key\n");
    const std::string_view key = *decoded;
    if (is_read) co_return co_await get(client, request, key);
    if (request.method == "PUT") co_return co_await put(client, request, key, request.body);
    if (request.method == "POST") co_return co_await copy(client, request, key);
    if (request.method == "DELETE") co_return co_await remove(client, request, key);
    co_return wrong_method("GET, HEAD, PUT, POST, DELETE");
  }
  if (path != "/ready" && path != "/members") co_return plain(404, "no such path\n");
  if (!is_read) co_return wrong_method("GET, HEAD");
  if (path == "/ready") co_return readiness(state);
  co_return member_events(client, request);
}

}  // namespace service
