#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include <norikv/types.hpp>

#include "wire/wire.hpp"

namespace norikv::core {

/// The words for two nodes that both claim a shard, in the warning and in errors.
[[nodiscard]] std::string describe_rivals(std::string_view one, std::string_view other, std::uint32_t shard);

/// Tells from their views whether two nodes share their data. They do if one has ever listed the other, or if they are
/// one process under two addresses. Owned by `ClusterState`, whose indices it uses.
class StoreIdentities {
 public:
  /// `self`: the node's own entry in the view.
  void on_view(std::size_t node, const wire::Node& self, std::uint64_t epoch, bool first_of_stream, TimePoint now);
  /// The same view has an entry for another node.
  void on_listed(std::size_t node, const std::string& id);
  void forget(std::size_t node);

  /// Requires a view of each.
  [[nodiscard]] bool share_data(std::size_t one, std::size_t other) const;
  /// Whether the present streams of both nodes have sent views for long enough, and have shown nothing that they share.
  [[nodiscard]] bool are_strangers(std::size_t one, std::size_t other) const;

 private:
  struct Node {
    std::string id;
    std::string address;  // as it reports it, whichever one was dialled
    std::uint64_t epoch = 0;
    TimePoint first_view{};  // of its present stream
    TimePoint last_view{};
    std::set<std::uint64_t> peers;  // the hashes of the ids that it has listed
    std::set<std::size_t> aliases;  // the same process, until either gets a new stream
  };

  [[nodiscard]] static bool look_alike(const Node& one, const Node& other);

  std::map<std::size_t, Node> nodes_;
};

}  // namespace norikv::core
