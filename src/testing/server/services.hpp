#pragma once

#include <memory>
#include <optional>
#include <string>

#include "testing/server/engine.hpp"
#include "testing/server/exchange.hpp"

namespace norikv::testing {

/// The RPC methods of one node: each decodes the request, calls the engine and encodes the reply. No mutable state.
/// Owned by the NodeServer. [any thread]
class Services {
 public:
  Services(Engine& engine, NodeIndex node, const AnswerShapes& shapes)
      : engine_(engine), node_(node), shapes_(shapes) {}

  /// Returns nullopt for an unknown method.
  [[nodiscard]] static std::optional<Method> method_of(const std::string& path);
  /// The key that a request is about; empty if its method has none.
  [[nodiscard]] static std::string key_of(Method method, const std::string& request);

  /// Answers a call, now or later.
  void serve(Method method, Arrival arrival, const std::shared_ptr<Exchange>& call);
  /// Sends `reply` as soon as the node is not frozen.
  void answer(const std::shared_ptr<Exchange>& call, RpcReply reply);
  void refuse_token(const std::shared_ptr<Exchange>& call) { refuse(call, token_refused()); }
  /// Answers as gRPC does for an unknown method.
  void refuse_unknown(const std::shared_ptr<Exchange>& call) { refuse(call, {StatusCode::unimplemented, ""}); }

 private:
  void put(const std::shared_ptr<Exchange>& call);
  void get(const std::shared_ptr<Exchange>& call);
  void remove(const std::shared_ptr<Exchange>& call);
  void watch(Arrival arrival, const std::shared_ptr<Exchange>& call);
  void snapshot_shard(const std::shared_ptr<Exchange>& call);
  void vectors(const std::shared_ptr<Exchange>& call);
  template <class Message>
  void vectors_of(const std::shared_ptr<Exchange>& call);
  static void acknowledge(Exchange& call, RpcReply reply, bool is_kept);
  void refuse(const std::shared_ptr<Exchange>& call, const Refusal& refusal);
  [[nodiscard]] RpcReply to_reply(const Refusal& refusal) const;
  /// Removes the request from the engine when the call ends.
  void forget_on_end(Exchange& call, RequestId request);
  /// If the request is too large or malformed, rejects the call and returns nullopt.
  template <class Message>
  std::optional<Message> parse_request(const std::shared_ptr<Exchange>& call);

  Engine& engine_;
  const NodeIndex node_;
  const AnswerShapes shapes_;
};

}  // namespace norikv::testing
