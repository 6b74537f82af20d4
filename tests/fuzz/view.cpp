#include <algorithm>
#include <string>

#include "fuzz/property.hpp"
#include "fuzz/quiet_protobuf.hpp"
#include "util/encoding.hpp"
#include "wire/view.hpp"
#include "wire/whole_view.hpp"

// Input: a byte for the slice size, then a ClusterView. The result must not depend on the slice size, and must equal
// that of `decode_view` if both succeed.
namespace {

using namespace norikv;
using namespace norikv::wire;
using norikv::fuzz::require;

bool operator==(const LeaderView& a, const LeaderView& b) {
  const auto same_node = [](const Node& x, const Node& y) {
    return x.id == y.id && x.address == y.address && x.role == y.role;
  };
  const auto same_shard = [](const LeaderView::Shard& x, const LeaderView::Shard& y) {
    return x.id == y.id && x.leader == y.leader;
  };
  return a.epoch == b.epoch && a.leaders == b.leaders && std::ranges::equal(a.nodes, b.nodes, same_node) &&
         std::ranges::equal(a.shards, b.shards, same_shard);
}

void check_valid(const LeaderView& view, std::size_t size) {
  require(view.nodes.size() + view.shards.size() <= size);
  for (const LeaderView::Shard& shard : view.shards)
    require(shard.leader == LeaderView::nobody || shard.leader < view.leaders.size());
  std::vector<std::string> leaders = view.leaders;
  std::ranges::sort(leaders);
  require(std::ranges::adjacent_find(leaders) == leaders.end());
  require(std::ranges::all_of(leaders, util::is_utf8));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string message{fuzz::text_of(data + 1, size - 1)};
  ViewDecoder decoder(message);
  while (!decoder.advance(data[0] + std::size_t{1})) {
  }
  const Decoded<LeaderView> sliced = decoder.take();
  const Decoded<LeaderView> whole = decode_leaders(message);
  require(sliced.has_value() == whole.has_value());
  if (!whole) return 0;
  check_valid(*whole, message.size());
  require(*sliced == *whole);
  if (const Decoded<View> view = test::decode_view(message)) require(*whole == LeaderView{*view});
  return 0;
}
