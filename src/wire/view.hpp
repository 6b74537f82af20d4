#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "wire/wire.hpp"

namespace norikv::wire {

/// The part of a node's view that the client uses: the nodes, and the reported leader of each listed shard. A shard
/// takes 8 bytes, regardless of the length of its replicas' ids.
struct LeaderView {
  static constexpr std::uint32_t nobody = 0xffffffff;
  struct Shard {
    std::uint32_t id = 0;
    std::uint32_t leader = nobody;  ///< Index into `leaders`.
  };

  std::uint64_t epoch = 0;
  std::vector<Node> nodes;
  std::vector<std::string> leaders;  ///< The distinct ids of the reported leaders.
  std::vector<Shard> shards;         ///< In message order. A shard with several leaders has an entry for each.

  LeaderView() = default;
  LeaderView(const View& view);  // NOLINT(google-explicit-constructor): it is the same view
};

/// Maps node ids to their index in `leaders`, and appends new ids.
class LeaderNames {
 public:
  explicit LeaderNames(std::vector<std::string>& leaders) : leaders_(leaders) {}
  [[nodiscard]] std::uint32_t index_of(std::string_view id);

 private:
  struct Hash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  std::vector<std::string>& leaders_;
  std::unordered_map<std::string, std::uint32_t, Hash, std::equal_to<>> indices_;
};

/// Decodes a message of a topology stream incrementally, because a view can have 65,536 shards and several megabytes,
/// and the decoding thread may have other work. As strict as the other decoders. [one thread]
class ViewDecoder {
 public:
  explicit ViewDecoder(std::string message) : message_(std::move(message)) {}
  ViewDecoder(ViewDecoder&&) = delete;

  /// Decodes about `bytes` more bytes. Returns true when decoding has finished or failed.
  [[nodiscard]] bool advance(std::size_t bytes);
  /// Call after `advance` has returned true.
  [[nodiscard]] Decoded<LeaderView> take();

 private:
  [[nodiscard]] bool read_field();
  [[nodiscard]] bool read_node(std::string_view bytes);
  [[nodiscard]] bool read_shard(std::string_view bytes);

  const std::string message_;
  std::string_view rest_ = message_;
  LeaderView view_;
  LeaderNames names_{view_.leaders};
  bool broken_ = false;
};

[[nodiscard]] Decoded<LeaderView> decode_leaders(std::string message);

}  // namespace norikv::wire
