#include <norikv/coro.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <random>
#include <variant>
#include <vector>

#include "client/gate.hpp"
#include "client/guest.hpp"

// Random trees of `when_all` and `when_any`, whose leaves end in a random order.
namespace norikv::coro_random_test {
namespace {

using namespace test;

enum class Kind : std::uint8_t { at_once, gate, sleep, get, all, any };
enum class State : std::uint8_t { unstarted, pending, returned, thrown };

/// One task. It returns or throws its own address, unless it passes on the exception of a child.
struct Node {
  [[nodiscard]] bool has_ended() const { return state == State::returned || state == State::thrown; }
  [[nodiscard]] bool has_frame() const { return !frame.expired(); }
  [[nodiscard]] std::size_t count(State wanted) const { return std::ranges::count(children, wanted, &Node::state); }
  /// Whether the endings of the children so far must end this task.
  [[nodiscard]] bool is_decided() const {
    return count(State::thrown) > 0 || count(State::returned) >= (kind == Kind::any ? 1 : children.size());
  }

  Kind kind = Kind::at_once;
  bool throws = false;
  bool passes_range = false;
  Node* parent = nullptr;
  std::vector<Node*> children;
  Gate gate;
  State state = State::unstarted;
  const Node* thrower = nullptr;
  std::weak_ptr<void> frame;
};

struct Thrown {
  const Node* by;
};

using Task = coro::Task<const Node*>;

class Tree {
 public:
  Tree(Client& client, std::uint32_t seed) : client_(client), random_(seed), root_(add(nullptr, 3)) {}

  [[nodiscard]] std::size_t below(std::size_t limit) { return random_() % limit; }
  [[nodiscard]] Node& root() { return *root_; }

  [[nodiscard]] Task task_of(Node& node) {
    auto frame = std::make_shared<bool>();
    node.frame = frame;
    return run(node, std::move(frame));
  }

  [[nodiscard]] bool try_open_gate() {
    std::vector<Gate*> awaited;
    for (Node& node : nodes_) {
      if (node.gate.is_awaited()) awaited.push_back(&node.gate);
    }
    if (awaited.empty()) return false;
    awaited[below(awaited.size())]->open();
    return true;
  }

  /// A task that waits has a reason to, and has started all of its children.
  void check_pending() const {
    for (const Node& node : nodes_) {
      if (node.kind < Kind::all || node.state != State::pending || !node.has_frame()) continue;
      CHECK_FALSE(node.is_decided());
      CHECK(node.count(State::unstarted) == 0);
    }
  }

  [[nodiscard]] bool has_frames() const { return std::ranges::any_of(nodes_, &Node::has_frame); }

 private:
  Node* add(Node* parent, int depth) {
    Node& node = nodes_.emplace_back();
    node.parent = parent;
    if (parent != nullptr && (depth == 0 || below(2) == 0)) {
      constexpr std::array leaves{Kind::at_once, Kind::gate, Kind::gate, Kind::gate, Kind::sleep, Kind::get};
      node.kind = leaves.at(below(leaves.size()));
      node.throws = below(8) == 0;
      return &node;
    }
    node.kind = below(3) == 0 ? Kind::any : Kind::all;
    node.passes_range = below(2) == 0;
    const std::size_t size = node.passes_range ? below(4) + (node.kind == Kind::any ? 1 : 0) : 3;
    while (node.children.size() < size) node.children.push_back(add(&node, depth - 1));
    return &node;
  }

  Task run(Node& node, [[maybe_unused]] std::shared_ptr<void> frame) {
    change(node, State::pending);
    try {
      co_await wait(node);
      if (node.throws) throw Thrown{&node};
    } catch (const Thrown& thrown) {
      const auto has_thrown = [&](const Node* child) { return child->thrower == thrown.by; };
      CHECK((thrown.by == &node || std::ranges::any_of(node.children, has_thrown)));
      node.thrower = thrown.by;
      change(node, State::thrown);
      throw;
    }
    CHECK(node.count(State::thrown) == 0);
    change(node, State::returned);
    co_return &node;
  }

  /// No task starts or ends once its parent is decided, and none ends before its children are destroyed.
  static void change(Node& node, State state) {
    CHECK_FALSE((node.parent != nullptr && node.parent->is_decided()));
    CHECK(std::ranges::none_of(node.children, &Node::has_frame));
    node.state = state;
  }

  coro::Task<> wait(Node& node) {
    if (node.kind == Kind::gate) {
      co_await node.gate.wait();
    } else if (node.kind == Kind::sleep) {
      const auto slept = co_await coro::sleep(client_, 1h);
      CHECK(ended(slept) == "closed");
    } else if (node.kind == Kind::get) {
      const auto found = co_await coro::get(client_, "key");
      CHECK(ended(found) == "closed");
    } else if (node.kind == Kind::all) {
      const std::vector<const Node*> results = co_await all_of(node);
      CHECK(std::ranges::equal(results, node.children));
    } else if (node.kind == Kind::any) {
      const auto first = co_await first_of(node);
      CHECK(node.children.at(first.index) == first.result);
      CHECK(first.result->state == State::returned);
    }
  }

  coro::Task<std::vector<const Node*>> all_of(Node& node) {
    std::vector<Task> tasks = tasks_of(node);
    if (node.passes_range) co_return co_await coro::when_all(client_, std::move(tasks));
    const auto [a, b, c] =
        co_await coro::when_all(client_, std::move(tasks[0]), std::move(tasks[1]), std::move(tasks[2]));
    co_return std::vector{a, b, c};
  }

  coro::Task<coro::First<const Node*>> first_of(Node& node) {
    std::vector<Task> tasks = tasks_of(node);
    if (node.passes_range) co_return co_await coro::when_any(client_, std::move(tasks));
    const auto first = co_await coro::when_any(client_, std::move(tasks[0]), std::move(tasks[1]), std::move(tasks[2]));
    co_return {first.index(), std::visit([](const Node* result) { return result; }, first)};
  }

  std::vector<Task> tasks_of(Node& node) {
    std::vector<Task> tasks;
    for (Node* child : node.children) tasks.push_back(task_of(*child));
    return tasks;
  }

  Client& client_;
  std::mt19937 random_;
  std::deque<Node> nodes_;
  Node* root_;
};

}  // namespace

TEST_CASE("when_all and when_any keep their rules in any order of endings, exceptions, destruction and a close") {
  const Cluster cluster = start({.election = 60s});  // Gets stay pending until the close.
  for (std::uint32_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    ClientOptions options = cluster.client_options();
    options.timeout = 60s;
    Guest guest{options};
    Tree tree{guest.client(), seed};
    if (tree.below(10) == 0) REQUIRE(guest.close());
    Task root = tree.task_of(tree.root());
    root.start();
    REQUIRE(guest.loop().run_until([&] { return guest->on_loop_thread(); }));
    while (!root.ended() && tree.below(12) != 0) {
      tree.check_pending();
      if (tree.below(10) == 0 || !tree.try_open_gate()) REQUIRE(guest.close());
    }
    REQUIRE(root.ended() == tree.root().has_ended());
    if (tree.root().state == State::returned) CHECK(root.take_result() == &tree.root());
    if (tree.root().state == State::thrown) CHECK_THROWS_AS(root.take_result(), Thrown);
    root = {};
    CHECK_FALSE(tree.has_frames());
    REQUIRE(guest.loop().run_until([&] { return guest->stats().operations == 0; }));
  }
}

}  // namespace norikv::coro_random_test
