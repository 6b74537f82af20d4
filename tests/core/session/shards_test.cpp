#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <norikv/routing.hpp>

#include "core/session.hpp"
#include "support/session_script.hpp"
#include "support/write_modes.hpp"

// A session with real keys, unlike a `Script`, because a change of the number of shards moves them by their hash.
namespace norikv::shards_test {

using namespace std::chrono_literals;

namespace {

constexpr WriteOptions unconfirmed{.in_flight_per_shard = 1, .confirm = Confirm::never};

/// A client with the hint of 16 shards, and a server with one, whose reads answer at once.
class OneShard {
 public:
  explicit OneShard(WriteOptions writes = unconfirmed)
      : session_({.nodes = {"a:1"}, .total_shards = 16, .timeout = 1min, .writes = writes}, 1) {
    session_.start(now_);
    settle();
    show_view();
  }

  /// A client from a URL, whose only view has not shown the shard count.
  struct UnknownCount {};
  explicit OneShard(UnknownCount /*tag*/)
      : session_({.nodes = {"a:1"}, .timeout = 1min, .writes = {.confirm = Confirm::automatic}}, 1) {
    session_.start(now_);
    settle();
    show_view();
  }

  /// A client without a number of shards, which has not received a view.
  struct WithoutView {};
  explicit OneShard(WithoutView /*tag*/) : session_({.nodes = {"a:1"}, .timeout = 1min, .writes = unconfirmed}, 1) {
    session_.start(now_);
    settle();
  }
  /// A client from a URL, which gets no views.
  enum class Stream { refused, silent, turned_off };
  explicit OneShard(Stream stream) : session_(from_url(stream), 1) {
    session_.start(now_);
    settle();
    if (stream == Stream::refused) refuse_stream();
  }
  void refuse_stream() { end_stream(12, "unimplemented"); }
  void end_stream(int status, const std::string& message) {
    session_.on_stream_end({stream_, status, message}, now_);
    settle();
  }

  /// A key that has this shard of 16, and 1 in its sequence, so that one answer proves the server's number.
  static std::string key_of(std::uint32_t shard) {
    for (int i = 0;; ++i) {
      std::string key = "key " + std::to_string(i);
      if (shard_of(key, 16) == shard && shard_of(key, 2) == 1) return key;
    }
  }

  /// An answer for this key proves only that the server has at most 5 shards.
  static std::string vague_key() {
    std::string key = "vague";
    while (shard_of(key, 16) != 5 || shard_of(key, 5) != 0) key += '+';
    return key;
  }

  core::OpId put(const std::string& key, const std::string& value, bool ordered_by_key = false) {
    core::Request request;
    request.ordered_by_key = ordered_by_key;
    request.id = core::OpId{++last_id_};
    request.method = wire::Method::put;
    request.key = key_hash(key);
    request.shard = shard_of(key, static_cast<std::uint32_t>(session_.cluster()->shards.size()));
    request.payload = std::make_shared<const std::string>(wire::encode(wire::PutRequest{key, value, 0, {}, {}}));
    request.submitted = now_;
    request.deadline = now_ + 1min;
    session_.submit(std::move(request), PutCallback{[this, value](const Result<Written>& written) {
                      if (written) succeeded.push_back(value);
                    }},
                    now_);
    settle();
    return core::OpId{last_id_};
  }
  core::OpId snapshot(std::uint32_t shard) {
    core::Request request;
    request.id = core::OpId{++last_id_};
    request.method = wire::Method::snapshot_shard;
    request.shard = shard;
    request.payload = std::make_shared<const std::string>();
    request.submitted = now_;
    request.deadline = now_ + 1min;
    session_.submit(std::move(request), ShardInfoCallback{[](const Result<ShardInfo>&) {}}, now_);
    settle();
    return core::OpId{last_id_};
  }
  void cancel(core::OpId id) {
    session_.cancel(id, now_);
    settle();
  }
  void answer(const std::string& value, core::Reply reply) {
    reply.id = in_flight_.extract(value).mapped();
    session_.on_reply(std::move(reply), now_);
    settle();
  }
  void acknowledge(const std::string& value) { answer(value, test::written(++index_)); }
  void wait(Duration time) {
    session_.advance_to(now_ += time);
    settle();
  }
  void show_proof() {
    for (int i = 0; i < 2; ++i) {
      wait(130ms);
      show_view();
    }
  }
  void correct_number() {
    show_proof();
    REQUIRE(session_.cluster()->total_shards == 1);
  }

  /// The values of the puts that the server has not answered, and "snapshot" for one of those.
  [[nodiscard]] std::string in_flight() const {
    std::string values;
    for (const auto& [value, id] : in_flight_) values += (values.empty() ? "" : " ") + value;
    return values;
  }
  [[nodiscard]] const core::Session& session() const { return session_; }

  core::Reply answer_to_reads = test::missing();
  std::vector<std::string> succeeded;
  std::vector<WarningEvent> warnings;

 private:
  static ClientOptions from_url(Stream stream) {
    ClientOptions options{.nodes = {"a:1"}, .timeout = 1min, .writes = test::pipelined_writes};
    options.writes.confirm = Confirm::never;
    options.connection.watch_topology = stream != Stream::turned_off;
    return options;
  }

  void show_view() {
    session_.on_view(stream_, wire::View{++epoch_, {{"a", "a:1", "unknown"}}, {{0, {{"a", true}}}}}, now_);
    settle();
  }

  void settle() {
    for (;;) {
      const std::span<core::Action> taken = session_.take_actions();
      if (taken.empty()) break;
      for (const core::Action& action : std::vector<core::Action>{taken.begin(), taken.end()}) carry_out(action);
    }
    for (auto& deliveries = session_.deliveries(); !deliveries.empty(); deliveries.pop_front()) {
      if (auto* const done = std::get_if<core::Completion>(&deliveries.front()))
        core::invoke_callback(done->callback, std::move(done->outcome));
      if (const auto* const warning = std::get_if<WarningEvent>(&deliveries.front())) warnings.push_back(*warning);
    }
  }

  void carry_out(const core::Action& action) {
    if (const auto* const watch = std::get_if<core::StartWatch>(&action)) stream_ = watch->id;
    const auto* const call = std::get_if<core::Call>(&action);
    if (call == nullptr) return;
    if (std::optional<core::Reply> reply = own_keys_.answer(*call)) return session_.on_reply(std::move(*reply), now_);
    if (call->method == wire::Method::put) {
      in_flight_.emplace(wire::stored_by(*call->payload).value, call->id);
      return;
    }
    if (call->method == wire::Method::snapshot_shard) {
      in_flight_.emplace("snapshot", call->id);
      return;
    }
    core::Reply reply = answer_to_reads;
    reply.id = call->id;
    session_.on_reply(std::move(reply), now_);
  }

  core::Session session_;
  test::OwnKeyServer own_keys_;
  TimePoint now_ = TimePoint{} + 1h;
  core::WatchId stream_{};
  std::uint64_t last_id_ = 0, epoch_ = 0, index_ = 0;
  std::map<std::string, core::CallId> in_flight_;  // by value
};

}  // namespace

TEST_CASE("At a change of the number of shards, queued writes go on in their order, behind those in flight") {
  OneShard client{{.in_flight_per_shard = 1, .queued_per_shard = 2, .confirm = Confirm::never}};
  for (const char* const value : {"a1", "b1", "a2", "b2", "a3"}) client.put(OneShard::key_of(*value - 'a' + 5), value);
  CHECK(client.in_flight() == "a1 b1");
  client.correct_number();
  CHECK(client.in_flight() == "a1 b1");
  client.acknowledge("b1");
  CHECK(client.in_flight() == "a1");
  client.acknowledge("a1");
  for (const char* const value : {"a2", "b2", "a3"}) {
    client.wait(20ms);
    REQUIRE(client.in_flight() == value);
    client.acknowledge(value);
  }
  CHECK(client.succeeded.size() == 5);
  CHECK(client.session().held().keys == 0);
  REQUIRE(client.warnings.size() == 1);
  CHECK(
      client.warnings[0].message ==
      "the shard count of a:1 is 1, not 16: the client has corrected its number, so correct the configured number too");
  CHECK(client.session().cluster()->shards.size() == 16);
  CHECK(client.session().cluster()->leader_of(5) == nullptr);
}

TEST_CASE("A write that the server may still apply holds its key across a change of the number of shards") {
  OneShard client{{.lane_settle = 1s, .confirm = Confirm::never}};
  client.cancel(client.put(OneShard::key_of(5), "first"));
  core::Reply cancelled;
  cancelled.status = 1;
  const bool ends_before = GENERATE(true, false);
  if (ends_before) client.answer("first", cancelled);
  client.put(OneShard::key_of(5), "second");
  client.correct_number();
  if (!ends_before) client.answer("first", cancelled);
  client.wait(500ms);
  CHECK(client.in_flight().empty());
  client.wait(500ms);
  CHECK(client.in_flight() == "second");
}

TEST_CASE("A request in flight when the shard count becomes unknown counts as the opening of its possible shards") {
  OneShard client;
  client.put(OneShard::vague_key(), "first");
  client.acknowledge("first");
  client.put(OneShard::key_of(5), "opens");
  client.show_proof();
  REQUIRE(client.session().cluster()->total_shards_in_doubt);
  client.put(OneShard::key_of(6), "waits");
  client.wait(20ms);
  CHECK(client.in_flight() == "opens");
  client.acknowledge("opens");
  client.wait(20ms);
  CHECK(client.in_flight() == "waits");
}

TEST_CASE("A wrong number of shards raises only one warning, even if it is corrected after that warning") {
  OneShard client;
  client.put(OneShard::vague_key(), "first");
  client.acknowledge("first");
  client.answer_to_reads = test::status(7, "this token only writes");
  for (int i = 0; i < 120; ++i) client.show_proof();  // The warning is due after 30 s.
  REQUIRE(client.warnings.size() == 1);
  client.answer_to_reads = test::missing();
  client.put(OneShard::key_of(5), "proof");
  client.acknowledge("proof");
  client.correct_number();
  CHECK(client.warnings.size() == 1);
}

TEST_CASE("Lost writes raise no alarm of a storage fault while their shard is not listed") {
  OneShard client{test::ordered_writes};
  client.put(OneShard::key_of(5), "lost");
  for (int losses = 0; losses < 10;) {
    client.wait(50ms);
    if (client.in_flight().empty()) continue;
    client.acknowledge("lost");
    ++losses;
  }
  CHECK(client.warnings.empty());
}

TEST_CASE("Writes are no longer kept apart once the topology stream is refused, because no proof will come") {
  OneShard script{OneShard::WithoutView{}};
  for (std::uint32_t shard = 1; shard <= 9; ++shard) script.put(OneShard::key_of(shard), std::to_string(shard));
  script.wait(test::wait_for_first_view);
  REQUIRE(script.in_flight().size() == 1);
  script.refuse_stream();
  script.wait(10ms);
  CHECK(script.in_flight() == "1 2 3 4 5 6 7 8 9");
}

TEST_CASE("A silent topology stream stops keeping writes apart, until it breaks and the next one may bring views") {
  OneShard script{OneShard::Stream::silent};
  script.wait(ConnectionOptions{}.silence);
  const bool breaks = GENERATE(false, true);
  if (breaks) script.end_stream(14, "connection reset");
  for (std::uint32_t shard = 1; shard <= 3; ++shard) script.put(OneShard::key_of(shard), std::to_string(shard));
  script.wait(test::wait_for_first_view);
  CHECK(script.in_flight() == (breaks ? "1" : "1 2 3"));
}

TEST_CASE("Once the topology stream is refused, queued writes of one shard follow each other as the options say") {
  OneShard script{OneShard::WithoutView{}};
  script.put(OneShard::key_of(1), "started");
  for (int i = 0, found = 0; found < 2; ++i) {
    const std::string key = "key " + std::to_string(i);
    if (shard_of(key, 1024) == 700) script.put(key, std::to_string(++found));
  }
  script.refuse_stream();
  script.wait(100ms);
  CHECK(script.in_flight() == "1 started");
  script.acknowledge("1");
  CHECK(script.in_flight() == "2 started");
}

TEST_CASE("Writes of a key keep their order when the topology stream is refused, also if their lane stays") {
  OneShard script{OneShard::WithoutView{}};
  std::string key = "key";
  for (int i = 0; shard_of(key, 1024) != 0; ++i) key = "key " + std::to_string(i);
  script.put(key, "1");
  script.put(key, "2");
  script.put(key, "3", true);
  script.refuse_stream();
  for (const char* value : {"1", "2", "3"}) {
    script.wait(100ms);
    REQUIRE(script.in_flight() == value);
    script.acknowledge(value);
  }
}

TEST_CASE("A snapshot that waits for the shard count is sent once when the topology stream is refused") {
  OneShard script{OneShard::WithoutView{}};
  std::string key = "key";
  for (int i = 0; shard_of(key, 1024) != 5; ++i) key = "key " + std::to_string(i);
  script.put(key, "1");
  script.snapshot(5);
  script.refuse_stream();
  script.wait(200ms);
  CHECK(script.in_flight() == "1");
  script.acknowledge("1");
  script.wait(1s);
  REQUIRE(script.in_flight() == "snapshot");
  script.answer("snapshot", test::missing());
  script.put(key, "2");
  script.wait(1s);
  CHECK(script.in_flight() == "2");
}

TEST_CASE("With an unknown shard count, no write starts beside the snapshot of a shard that no view lists") {
  OneShard script{OneShard::WithoutView{}};
  script.snapshot(5);
  script.put("key", "1");
  script.wait(1s);
  REQUIRE(script.in_flight() == "snapshot");
  script.answer("snapshot", test::missing());
  script.wait(1s);
  script.wait(test::wait_for_first_view);
  CHECK(script.in_flight() == "1");
}

TEST_CASE("A snapshot that waits for a write of another lane holds back the later writes of all lanes") {
  OneShard script{OneShard::WithoutView{}};
  script.put("key", "1", true);
  const core::OpId snapshot = script.snapshot(5);
  script.put("other", "2", true);
  script.wait(1s);
  REQUIRE(script.in_flight() == "1");
  SECTION("until it has ended") {
    script.acknowledge("1");
    script.wait(1s);
    REQUIRE(script.in_flight() == "snapshot");
    script.answer("snapshot", test::missing());
  }
  SECTION("until it is cancelled") {
    script.cancel(snapshot);
    script.acknowledge("1");
  }
  script.wait(1s);
  CHECK(script.in_flight() == "2");
}

TEST_CASE("Under a guessed number of shards a snapshot waits for the writes of every lane") {
  OneShard script{GENERATE(OneShard::Stream::refused, OneShard::Stream::turned_off)};
  REQUIRE(shard_of("key", 1024) != 5);
  script.put("key", "1");
  script.snapshot(5);
  script.wait(1s);
  REQUIRE(script.in_flight() == "1");
  script.acknowledge("1");
  script.wait(1s);
  CHECK(script.in_flight() == "snapshot");
}

TEST_CASE("Under a guessed number of shards, equal versions in one lane are no collision") {
  OneShard script{GENERATE(OneShard::Stream::refused, OneShard::Stream::turned_off)};
  // The keys share a shard of 1,024, but not one of 4.
  std::string other;
  for (int i = 0; shard_of(other, 1024) != shard_of("key", 1024) || shard_of(other, 4) == shard_of("key", 4); ++i)
    other = std::to_string(i);
  for (const std::string& key : {std::string{"key"}, other}) {  // These writes open their shards.
    script.put(key, "0");
    script.wait(20ms);
    script.acknowledge("0");
  }
  script.put("key", "1");
  script.put(other, "2");
  script.wait(20ms);
  script.wait(20ms);
  REQUIRE(script.in_flight() == "1 2");
  script.answer("1", test::written(9));
  script.answer("2", test::written(9));
  CHECK(script.warnings.empty());
}

TEST_CASE("With an unknown shard count, a write to a trusted server opens its shard by a read, if it may read") {
  const bool may_read = GENERATE(true, false);
  OneShard script{OneShard::UnknownCount{}};
  std::uint64_t index = 0;
  const auto reads_for = [&](const std::string& key) {
    const std::uint64_t before = script.session().counters().writes.confirmations.value();
    script.put(key, "1");
    script.wait(20ms);
    script.answer("1", test::written(++index, 1));
    return script.session().counters().writes.confirmations.value() - before;
  };
  CHECK(reads_for("first") == 1);  // the server's term is not known yet
  if (!may_read) script.answer_to_reads = test::status(7, "this token only writes");
  CHECK(reads_for("second") == 1);
  CHECK(reads_for("second") == 0);
  CHECK(reads_for("third") == (may_read ? 1 : 0));
  CHECK(script.succeeded.size() == 4);
}

}  // namespace norikv::shards_test
