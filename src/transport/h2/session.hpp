#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "transport/h2/exchange.hpp"
#include "transport/h2/memory.hpp"
#include "transport/tcp/resets.hpp"

struct nghttp2_session;

namespace norikv::transport::h2 {

/// Receives the events of a `Session`. Called inside `receive` and `produce`; must not destroy the session.
class SessionListener {
 public:
  /// The peer's first SETTINGS frame has arrived, so it speaks HTTP/2.
  virtual void on_greeting() = 0;
  /// The peer accepts no more streams on this connection.
  virtual void on_goaway() = 0;
  /// Bytes of a topology stream have arrived and are buffered in the exchange.
  virtual void on_buffered(Exchange& exchange) = 0;
  /// The exchange has ended, and the session no longer refers to it.
  virtual void on_end(Exchange& exchange, Outcome&& outcome) = 0;

 protected:
  ~SessionListener() = default;
};

/// One HTTP/2 connection without its socket: bytes in, bytes out. Owned by a `Connection`; wraps nghttp2.
///
/// It opens no more streams than the peer allows, so that requests do not queue invisibly inside nghttp2. The owner
/// checks `has_room` before each request.
class Session {
 public:
  explicit Session(SessionListener& listener);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  /// Returns false if the connection has become unusable; `error` has the reason.
  [[nodiscard]] bool receive(std::string_view bytes);
  /// Appends pending output to `out` until that has `enough` bytes. Returns false like `receive`.
  [[nodiscard]] bool produce(Output& out, std::size_t enough);
  [[nodiscard]] bool wants_write() const noexcept;
  /// Whether either side has ended the session, and nothing is left to send or receive.
  [[nodiscard]] bool over() const noexcept;
  [[nodiscard]] const std::string& error() const noexcept { return error_; }
  /// Whether the session takes no more requests because the connection is being replaced.
  [[nodiscard]] bool going_away() const noexcept { return going_away_; }
  /// The error code and debug data of the peer's GOAWAY. Empty unless it reported an error.
  [[nodiscard]] const std::string& goaway_reason() const noexcept { return goaway_reason_; }

  /// Whether `open` may be called.
  [[nodiscard]] bool has_room() const noexcept;
  [[nodiscard]] bool greeted() const noexcept { return greeted_; }
  [[nodiscard]] std::size_t streams() const noexcept { return streams_; }

  /// Sends a request. False if no stream can be opened any more; the exchange is untouched then. `scheme`,
  /// `authority` and the exchange's path must outlive the session.
  [[nodiscard]] bool open(Exchange& exchange, std::string_view scheme, std::string_view authority, TimePoint now);
  /// Detaches an exchange and resets its stream, now or when `tcp::ResetSchedule` allows it.
  void reset(Exchange& exchange, TimePoint now);
  /// When to call `send_due_resets`; nullopt = never. `reset` and `receive` can make it earlier.
  [[nodiscard]] std::optional<TimePoint> next_deadline() const noexcept { return resets_.next_deadline(); }
  [[nodiscard]] std::size_t postponed_resets() const noexcept { return resets_.postponed(); }
  void send_due_resets(TimePoint now);
  /// Releases the flow-control window for the consumed bytes of a topology stream.
  void release_window(Exchange& exchange);
  void ping();

 private:
  struct Callbacks;
  void end(Exchange& exchange, Outcome&& outcome);
  void fail(Exchange& exchange, Outcome&& outcome);
  void reset_now(Exchange& exchange);
  void take_data(Exchange& exchange, std::string_view bytes);

  SessionListener& listener_;
  Memory memory_;
  nghttp2_session* session_ = nullptr;
  Output* out_ = nullptr;              // inside `produce`: the destination of bodies
  std::size_t enough_ = 0;             // inside `produce`: the size at which to stop
  std::int32_t last_sender_ = 0;       // the stream that sent the last DATA frame
  std::vector<std::int32_t> yielded_;  // inside `produce`: streams that have had their turn
  std::string error_;
  std::string goaway_reason_;
  std::uint64_t received_ = 0;  // bytes
  tcp::ResetSchedule resets_;
  std::size_t header_bytes_ = 0;         // of the block that is being read
  std::size_t streams_ = 0;              // open streams
  std::int32_t last_taken_ = INT32_MAX;  // the last stream that the peer's GOAWAY accepts
  bool greeted_ = false;
  bool going_away_ = false;
};

}  // namespace norikv::transport::h2
