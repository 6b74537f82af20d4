#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/transport.hpp"
#include "transport/h2/grpc_protocol.hpp"
#include "transport/h2/inflate.hpp"
#include "transport/h2/output.hpp"

namespace norikv::transport::h2 {

class Line;
class Connection;

inline constexpr const char* cut_short_text = "The server's answer ended in the middle of a message";

/// How a request or a stream ended.
struct Outcome {
  int status = Status::ok;
  std::string message{};
  core::Sent sent = core::Sent::unknown;
  int http_status = 0;  ///< As in `core::Reply`.
  core::Incident incident = core::Incident::none;
};

[[nodiscard]] inline Outcome excluded_by_goaway() {
  return {.status = Status::unavailable,
          .message = "The server did not take the request: it is replacing the connection",
          .sent = core::Sent::refused_unprocessed,
          .incident = core::Incident::goaway};
}

/// A request and the response so far: a unary call or a topology stream. Owned by the transport. It belongs to one
/// `Line`, where it is either queued or in flight on a connection.
struct Exchange {
  enum class Kind : std::uint8_t { call, watch };

  explicit Exchange(std::size_t largest_message) noexcept : reader(largest_message) {}

  // The request.
  Kind kind = Kind::call;
  bool is_write = false;
  std::uint64_t id = 0;
  std::string_view path;
  wire::Payload payload{};
  std::string suffix{};
  core::Metadata metadata{};
  TimePoint deadline = TimePoint::max();

  // Queued: only `line` is set. In flight: both are set. Ended: both are null.
  Line* line = nullptr;
  Connection* connection = nullptr;
  Exchange* before = nullptr;  // links of `Queue`
  Exchange* behind = nullptr;
  std::int32_t stream = 0;
  bool on_wire = false;  ///< Its headers have been written to the output.
  bool ended = false;    ///< Streams only: they are kept until their end is delivered.
  bool muted = false;    ///< Further views are discarded.

  // The gRPC message prefix, and how many bytes of prefix, payload and suffix have been sent.
  std::array<char, prefix_size> prefix{};
  std::size_t body_sent = 0;

  // The answer.
  int http_status = 0;
  bool grpc_content = false;
  Encoding encoding = Encoding::identity;
  std::optional<int> grpc_status{};
  std::string message{};
  core::Metadata reply_metadata{};
  std::optional<std::string> body{};
  std::optional<Outcome> failure{};  ///< Set if the response is invalid; overrides the peer's status.
  MessageReader reader;

  // Topology streams only. Received bytes are buffered, and a message is extracted when the previous one has been
  // decoded. The stream's flow-control window bounds the buffer, because it is released only for consumed bytes.
  std::string unread{};
  std::size_t unread_begin = 0;
  std::size_t taken = 0;                       ///< Consumed bytes whose window is not released yet.
  bool has_unread = false;                     ///< There may be an undelivered view.
  std::unique_ptr<wire::ViewDecoder> decoder;  ///< Decodes the current view; null once that is delivered.
  std::size_t undecoded = 0;                   ///< Approximate bytes left to decode in that view.

  [[nodiscard]] std::size_t body_size() const noexcept { return prefix_size + payload->size() + suffix.size(); }

  /// Processes a response header or trailer, which may be malformed. A status with white space around it is invalid.
  void take_header(std::string_view name, std::string_view value);
  /// Appends the next bytes of the request; at most `body_left`.
  void append_body(Output& to, std::size_t count);
  [[nodiscard]] std::size_t body_left() const noexcept { return body_size() - body_sent; }
  /// Whether the body consists of gRPC messages. Other bodies, e.g. a proxy's HTML page, are ignored; the status is
  /// used.
  [[nodiscard]] bool has_messages() const noexcept { return http_status == 200 && grpc_content; }
  /// Consumes `bytes` up to the end of the next message. Returns nullopt if it is incomplete, or after setting
  /// `failure`.
  [[nodiscard]] std::optional<std::string> next_message(std::string_view& bytes);
  /// Appends to `unread`.
  void keep(std::string_view bytes);
  /// Like `next_message`, but reads from `unread`, which is empty after a result of nullopt.
  [[nodiscard]] std::optional<std::string> next_buffered_message();
  /// The outcome of the complete response.
  [[nodiscard]] Outcome conclude();
};

/// An intrusive FIFO list of exchanges. All operations take constant time.
class Queue {
 public:
  [[nodiscard]] bool empty() const noexcept { return first_ == nullptr; }
  [[nodiscard]] Exchange* front() const noexcept { return first_; }
  void push_back(Exchange& exchange) noexcept;
  void remove(Exchange& exchange) noexcept;
  Exchange& pop_front() noexcept;
  /// The number of unary calls in the list.
  [[nodiscard]] std::size_t calls() const noexcept { return calls_; }

 private:
  Exchange* first_ = nullptr;
  Exchange* last_ = nullptr;
  std::size_t calls_ = 0;
};

}  // namespace norikv::transport::h2
