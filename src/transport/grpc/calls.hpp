#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/client_callback.h>
#include <grpcpp/support/status.h>

#include <memory>
#include <optional>
#include <string>

#include "core/transport.hpp"
#include "loop/event_loop.hpp"
#include "transport/grpc/connect_failure.hpp"

// What is on the wire, one object each. They are made and destroyed on the loop's thread; a gRPC thread stores its
// result in them and posts, nothing else. Internal to this folder: it names gRPC.
namespace norikv::transport {

class Link;
class HealthCheck;
class UnaryCall;
class ViewStream;

/// The owner of calls and streams. [loop thread]
class CallOwner {
 public:
  /// gRPC is through with the call.
  virtual void on_done(UnaryCall& call) = 0;
  /// A message waits in the stream.
  virtual void on_message(ViewStream& stream) = 0;
  /// gRPC is through with the stream.
  virtual void on_done(ViewStream& stream) = 0;
  /// gRPC is through with the health check.
  virtual void on_done(HealthCheck& check) = 0;

 protected:
  ~CallOwner() = default;
};

/// One attempt of a request. Owned by the transport from before its start until `on_done`.
class UnaryCall {
 public:
  UnaryCall(core::Call call, std::shared_ptr<Link> link, loop::EventLoop& loop, CallOwner& owner);
  UnaryCall(const UnaryCall&) = delete;
  UnaryCall& operator=(const UnaryCall&) = delete;

  [[nodiscard]] core::CallId id() const noexcept { return id_; }

  [[nodiscard]] const std::shared_ptr<Link>& link() const noexcept { return link_; }

  /// The completion may run before this returns.
  void start();
  void cancel() { context_.TryCancel(); }
  /// Its deadline has come. It is still to be cancelled, or left to end by itself.
  void time_out();
  /// Whether it may be left to end by itself, which costs its memory until then.
  [[nodiscard]] bool small() const { return request_.Length() <= largest_abandoned; }
  /// What it ends with for the core after `time_out`.
  [[nodiscard]] core::Reply timed_out_reply() const;
  /// After `on_done`.
  [[nodiscard]] core::Reply take_reply();
  /// After `on_done`: whether gRPC found no address for the node's name.
  [[nodiscard]] bool found_no_name() const { return found_no_address(status_.error_message()); }
  /// After `on_done`: whether it got no connection, for this or another reason.
  [[nodiscard]] bool found_no_node() const { return found_no_connection(status_.error_message()); }
  /// After `on_done`: whether it did not end by our own will.
  [[nodiscard]] bool answered() const { return status_.error_code() != grpc::StatusCode::CANCELLED; }

 private:
  [[nodiscard]] core::Sent sent() const;

  static constexpr std::size_t largest_abandoned = 64 * 1024;

  const core::CallId id_;
  const std::string& path_;
  const std::shared_ptr<Link> link_;
  loop::EventLoop& loop_;
  CallOwner& owner_;
  grpc::ClientContext context_;
  grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
  grpc::Status status_;
  const char* timed_out_ = nullptr;  // what it waited for until then
};

/// One topology stream. Owned by the transport from before its start until `on_done`.
///
/// One read is outstanding at a time, and the next one starts when the loop has consumed the message before: a slow
/// loop slows the server down instead of piling up views. Because reads start outside of gRPC's reactions the stream
/// carries a hold, which is released by the read that fails; so whatever happens the loop goes on reading until a read
/// fails.
class ViewStream final : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  ViewStream(core::WatchId id, const core::Metadata& metadata, std::shared_ptr<Link> link, loop::EventLoop& loop,
             CallOwner& owner);

  [[nodiscard]] core::WatchId id() const noexcept { return id_; }
  [[nodiscard]] const std::shared_ptr<Link>& link() const noexcept { return link_; }

  void start();
  void cancel();
  /// After `on_message`: the view, unless the stream was cancelled or the message was no view, which ends the stream.
  [[nodiscard]] std::optional<wire::LeaderView> take_view();
  /// After `on_message`: lets the next message come.
  void read_next();
  /// After `on_done`.
  [[nodiscard]] core::StreamEnd take_end();
  [[nodiscard]] bool found_no_name() const { return found_no_address(status_.error_message()); }
  /// After `on_done`: whether it got no connection, for this or another reason.
  [[nodiscard]] bool found_no_node() const { return found_no_connection(status_.error_message()); }

 private:
  void OnReadDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;

  const core::WatchId id_;
  const std::shared_ptr<Link> link_;
  loop::EventLoop& loop_;
  CallOwner& owner_;
  bool cancelled_ = false;
  std::string broken_;  // why the last message was no view
  grpc::ClientContext context_;
  grpc::ByteBuffer request_;
  grpc::ByteBuffer message_;
  wire::Decoded<wire::LeaderView> decoded_;
  grpc::Status status_;
};

/// A request that every server answers at once, if only to say that it does not know it: of gRPC's health checks. It
/// shows whether the peer is alive. Owned by the transport from before its start until `on_done`.
class HealthCheck {
 public:
  /// To the peer of `link`. `about` is another link to the same node, or the same one.
  HealthCheck(std::shared_ptr<Link> link, std::shared_ptr<Link> about, loop::EventLoop& loop, CallOwner& owner);
  HealthCheck(const HealthCheck&) = delete;
  HealthCheck& operator=(const HealthCheck&) = delete;

  void start();
  void cancel() { context_.TryCancel(); }
  [[nodiscard]] const std::shared_ptr<Link>& link() const noexcept { return link_; }
  [[nodiscard]] const std::shared_ptr<Link>& about() const noexcept { return about_; }
  /// After `on_done`.
  [[nodiscard]] bool answered() const;

 private:
  const std::shared_ptr<Link> link_;
  const std::shared_ptr<Link> about_;
  loop::EventLoop& loop_;
  CallOwner& owner_;
  grpc::ClientContext context_;
  grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
  grpc::Status status_;
};

}  // namespace norikv::transport
