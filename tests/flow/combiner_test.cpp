#include "flow/combiner.hpp"

#include <deque>
#include <map>
#include <set>

#include "norikv.pb.h"
#include "support/catch.hpp"
#include "util/random.hpp"

namespace norikv::combiner_test {

using namespace std::chrono_literals;

namespace {

enum class Kind { put, remove, put_if_absent, append, keep, invalid };

struct Write {
  Kind kind{};
  std::string key, text;
  TimePoint deadline{};
  std::uint32_t max_rounds = 0, rounds = 0;
  bool cancelled = false;
  int results = 0;
  std::optional<Error> error{};
  std::optional<Version> version{};
  std::string seen{};  ///< By the last call of its function.

  /// The sequential model. A missing key is the empty text.
  [[nodiscard]] std::string applied_to(const std::string& value) const {
    if (kind == Kind::put || kind == Kind::put_if_absent) return text;
    if (kind == Kind::remove) return "";
    return kind == Kind::append ? value + text : value;
  }
  [[nodiscard]] bool can_follow(const std::string& value) const {
    return kind >= Kind::append ? value == seen : kind != Kind::put_if_absent || value.empty();
  }
};

/// A combiner, a session and one server, which take random steps in virtual time.
class World {
 public:
  World(std::uint64_t seed, bool faults) : random_(seed), faults_(faults), session_(options_, seed) {}

  void run() {
    while (writes.size() < 60 || session_.busy()) {
      if (now_ > TimePoint{600s}) FAIL("a write never ends");
      const std::uint64_t step = random_.below(20);
      if (step < 5 && writes.size() < 60) submit();
      if (step == 5 && !writes.empty()) cancel(writes.size() - random_.below(std::min<std::size_t>(writes.size(), 12)));
      if (step >= 6 && step < 9) serve();
      if (step >= 9 && step < 18) deliver();
      if (step >= 18) {
        session_.advance_to(now_ += random_.jitter(40ms));
        combiner_.advance_to(now_);
      }
      if (step % 2 == 0) combiner_.run(now_);
    }
    for (serve(); !calls_.empty();) serve();
    combiner_.run(now_);
    REQUIRE(combiner_.empty());
    REQUIRE(tickets_ == writes.size());
  }

  std::deque<Write> writes;
  std::map<std::string, Entry> stored;
  std::map<std::uint64_t, std::string> history;  ///< The value of each version.

 private:
  void submit() {
    if (random_.below(5) == 0) updating_ = !updating_;
    const auto kind = static_cast<Kind>((updating_ ? 3 : 0) + (random_.below(3) == 0 ? random_.below(3) : 0));
    const std::uint64_t id = writes.size() + 1;
    Write& write = writes.emplace_back(Write{kind, random_.below(4) == 0 ? "a" : "b", std::to_string(id) + ","});
    core::Request request;  // both keys have the same hash
    request.id = core::OpId{id};
    request.deadline = write.deadline = now_ + (random_.below(6) == 0 ? random_.jitter(300ms) : 300s);
    request.method = kind == Kind::remove ? wire::Method::remove : wire::Method::put;
    request.payload = std::make_shared<const std::string>(
        kind == Kind::remove ? wire::encode(wire::RemoveRequest{write.key, {}, {}})
                             : wire::encode(wire::PutRequest{write.key, write.text, 0, {}, {}}));
    if (kind == Kind::put_if_absent) request.conditional = {core::Conditional::Kind::absent, write.key, {}};
    if (updating_) {
      write.max_rounds = 1 + random_.below(3);
      const auto function = [this, &write, id](const std::optional<Entry>& found) {
        ++write.rounds;
        write.seen = found ? found->value : "";
        if (random_.below(30) == 0) cancel(id);
        return write.kind == Kind::keep ? Change::keep() : Change::store(write.seen + write.text);
      };
      request.conditional = {core::Conditional::Kind::update, write.key, function, write.max_rounds};
    }
    const auto note = [&write](const auto& result) {
      ++write.results;
      if (result) write.version = result->version;
      if (!result) write.error = result.error();
    };
    combiner_.submit(std::move(request), updating_ ? core::Callback{UpdateCallback{note}} : PutCallback{note}, now_);
  }

  void cancel(std::uint64_t id) {
    writes[id - 1].cancelled = true;
    if (!combiner_.try_cancel(core::OpId{id}, now_)) session_.cancel(core::OpId{id}, now_);
  }

  void deliver() {
    if (session_.deliveries().empty()) return;
    core::Delivery delivery = std::move(session_.deliveries().front());
    session_.deliveries().pop_front();
    if (auto* const completion = std::get_if<core::Completion>(&delivery)) {
      tickets_ += completion->ticket ? 1 : 0;
      core::invoke_callback(completion->callback, std::move(completion->outcome));
    }
    auto* const decide = std::get_if<core::Decide>(&delivery);
    if (decide == nullptr || session_.undecided(decide->operation) == nullptr) return;
    std::optional<core::Decide> member = combiner_.next_update(*decide, now_);
    Result<Change> change = member ? member->update(member->found) : combiner_.take_change(decide->operation);
    if (!member) return session_.on_decided(std::move(*decide), change, {}, now_);
    if (writes[static_cast<std::size_t>(member->operation) - 1].kind == Kind::invalid) {
      Error error;
      error.code = ErrorCode::invalid_argument;
      error.message = "too large";
      change = tl::make_unexpected(error);
    }
    combiner_.on_updated(std::move(*member), change, now_);
    session_.deliveries().push_front(std::move(delivery));
  }

  void serve() {
    for (core::Action& action : session_.take_actions()) {
      if (auto* const call = std::get_if<core::Call>(&action)) calls_.push_back(std::move(*call));
    }
    if (calls_.empty()) return;
    const core::Call call = std::move(calls_.front());
    calls_.pop_front();
    const std::uint64_t fault = faults_ && call.method != wire::Method::get ? random_.below(16) : 16;
    core::Reply reply;
    reply.id = call.id;
    if (fault != 0) reply.body = execute(call);
    if (!reply.body) reply.status = core::grpc_status::failed_precondition;
    if (fault <= 1) {  // an unknown outcome, before or after the write
      reply.status = core::grpc_status::unavailable;
      reply.body.reset();
    }
    session_.on_reply(std::move(reply), now_);
  }

  /// None after a conflict.
  std::optional<std::string> execute(const core::Call& call) {
    v1::PutRequest request;  // the key is the same field in all three
    REQUIRE(request.ParseFromString(*call.payload));
    Entry& entry = stored[request.key()];
    const auto with_version = [&](auto reply) {
      reply.mutable_version()->set_term(1);
      reply.mutable_version()->set_index(entry.version.index);
      return reply.SerializeAsString();
    };
    if (call.method == wire::Method::get) {
      v1::GetResponse reply;
      reply.set_value(entry.value);
      return entry.value.empty() ? "" : with_version(reply);
    }
    if (faults_ && random_.below(3) == 0) store(entry, entry.value);  // another client
    if (request.has_if_match() && request.if_match().index() != entry.version.index) return std::nullopt;
    store(entry, request.value());
    return call.method == wire::Method::put ? with_version(v1::PutResponse{}) : with_version(v1::DeleteResponse{});
  }

  void store(Entry& entry, const std::string& value) {
    entry = {value, {1, history.size() + 1}};
    history[entry.version.index] = entry.value;
  }

  const ClientOptions options_{.nodes = {"a:1"},
                               .total_shards = 1,
                               .writes = {.lane_settle = 20ms, .confirm = Confirm::never, .combine = false},
                               .connection = {.watch_topology = false}};
  util::Random random_;
  const bool faults_;
  core::Session session_;
  flow::Combiner combiner_{session_};
  TimePoint now_{1s};
  std::deque<core::Call> calls_;
  bool updating_ = false;
  std::size_t tickets_ = 0;
};

void check_against_model(World& world) {
  std::map<std::string, std::set<std::string>> possible{{"a", {""}}, {"b", {""}}};
  for (const Write& write : world.writes) {
    CAPTURE(write.text);
    REQUIRE(write.results == 1);
    REQUIRE(write.rounds <= write.max_rounds);
    if (write.error && !write.error->maybe_applied) continue;
    std::set<std::string> next;
    if (write.error) next = possible[write.key];
    for (const std::string& value : possible[write.key]) {
      if (write.can_follow(value)) next.insert(write.applied_to(value));
    }
    REQUIRE_FALSE(next.empty());
    possible[write.key] = next;
    if (write.version.value_or(Version{}) != Version{})
      REQUIRE(world.history.at(write.version->index) == write.applied_to(write.seen));
  }
  for (const auto& [key, values] : possible) REQUIRE(values.contains(world.stored[key].value));
}

}  // namespace

TEST_CASE("Combined writes report what a sequential run does, with conflicts and unknown outcomes") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    World world{seed, true};
    world.run();
    check_against_model(world);
  }
}

TEST_CASE("A combined write that is cancelled, late or invalid makes no other one fail") {
  std::size_t succeeded = 0, sent = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    World world{seed, false};
    world.run();
    check_against_model(world);
    sent += world.history.size();
    for (const Write& write : world.writes) {
      succeeded += write.error ? 0 : 1;
      const bool may_fail = write.cancelled || write.deadline < TimePoint{300s} || write.kind == Kind::invalid ||
                            write.kind == Kind::put_if_absent;
      if (write.error && !may_fail) FAIL(write.text << write.error->describe());
    }
  }
  CHECK(sent < succeeded * 2 / 3);
}

}  // namespace norikv::combiner_test
