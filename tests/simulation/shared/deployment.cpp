#include "simulation/shared/deployment.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include <norikv/routing.hpp>

#include "util/own_keys.hpp"
#include "util/text.hpp"

namespace norikv::simulation {

using namespace std::chrono_literals;

Deployment::Program::Program(Deployment& deployment, std::size_t its_index, Scenario its_scenario)
    : index(its_index),
      scenario(std::move(its_scenario)),
      checks(deployment.guarantees_.add_client(scenario.may_write, scenario.options.total_shards)),
      host(scenario, deployment.agenda_, deployment.trace_, deployment.servers_, checks, nullptr, index) {}

Deployment::Deployment(Scenario scenario, Tracing tracing, Report& report)
    : scenario_(std::move(scenario)), report_(report), trace_(agenda_, tracing == Tracing::on) {}

Deployment::~Deployment() {
  report_.trace += trace_.text();
  report_.requests += guarantees_.requests().size();
  report_.steps += agenda_.steps();
}

void Deployment::add_history(Dice& dice) {
  // A seeded entry is in the store but not in the log, like one from before a restart.
  for (std::uint32_t shard = 0; shard < std::min(scenario_.cluster.total_shards, 32U); ++shard) {
    const std::string key = key_in(shard, "old-");
    for (std::uint32_t write = 0; write < 3 * (shard + 1); ++write) servers_.seed(key, "old");
  }
  if (dice.chance(0.3)) return;
  // Release 0.10.0 leaves guesses behind. A proven number is wrong if the data is from a server with another one.
  const std::uint32_t former = std::max(some_wrong_number(), 2U);
  switch (dice.below(4)) {
    case 0:
      return seed_lock("max_shards=1;");
    case 1:
      return seed_lock("likely_max_shards=1;likely_in=0;");
    case 2:
      return add_record(scenario_.cluster.total_shards);
    default:
      guarantees_.set_former_number(former);
      return add_record(former);
  }
}

void Deployment::add_record(std::uint32_t shards) {
  record_at_start_ = shards;
  seed_lock(fmt::format("shards={0};max_shards={0};", shards));
}

void Deployment::seed_lock(const std::string& fields) {
  trace_("the lock has the fields {}", fields);
  servers_.seed(util::lock_key, "version=1;state=free;owner=4f2a;write=3;" + fields);
}

std::uint32_t Deployment::some_wrong_number() {
  const std::uint32_t right = scenario_.cluster.total_shards;
  const std::array<std::uint32_t, 4> wrong{1, right / 2, 2 * right, right == 1024 ? 4U : 1024U};
  return wrong.at(dice_.below(wrong.size()));
}

// --- programs ---

Deployment::Program& Deployment::start(Number number, Access access, std::optional<Duration> timeout) {
  Scenario own = scenario_;
  if (number == Number::hint || number == Number::pinned) own.options.total_shards = own.cluster.total_shards;
  if (number == Number::wrong_hint || number == Number::wrong_pin) own.options.total_shards = some_wrong_number();
  own.options.pin_shards = number == Number::pinned || number == Number::wrong_pin;
  own.options.timeout = timeout.value_or(own.options.timeout);
  own.may_write = access == Access::writes;
  trace_("client {} starts with the {} {} and a timeout of {}{}", programs_.size(),
         own.options.pin_shards ? "pinned number" : "hint", own.options.total_shards.value_or(0),
         util::to_text(own.options.timeout), own.may_write ? "" : ", and may not write");
  return programs_.emplace_back(*this, programs_.size(), std::move(own));
}

void Deployment::submit(Program& program, OperationKind kind, const std::string& key, Then then) {
  program.host.post([this, &program, kind, key, then = std::move(then)] {
    if (program.state != Program::State::running) return;
    const auto outcome = std::make_shared<Outcome>(Outcome{program.checks.on_asked(kind, key), now()});
    trace_("client {}: operation {}: {} {}", program.index, outcome->operation, to_string(kind), key);
    const auto on_result = [this, &program, outcome, then]<class T>(const Result<T>& result) {
      if (!result) outcome->error = result.error();
      tell(program, *outcome, then);
    };
    const auto increment = [outcome](const std::optional<Entry>& found) {
      outcome->stored = std::to_string(found ? std::stoull(found->value) + 1 : 1);
      return Change::store(outcome->stored);
    };
    core::Callback callback = PutCallback{on_result};
    if (kind == OperationKind::get) callback = GetCallback{on_result};
    if (kind == OperationKind::update) callback = UpdateCallback{on_result};
    program.host.submit(outcome->operation, std::to_string(outcome->operation), program.scenario.options.timeout,
                        std::move(callback), increment);
  });
}

void Deployment::put_many(Program& program, const std::vector<std::string>& keys, Then then) {
  program.host.post([this, &program, keys, then = std::move(then)] {
    if (program.state != Program::State::running) return;
    Outcome outcome{program.checks.asked().size(), now()};
    trace_("client {}: operation {}: put_many of {} keys", program.index, outcome.operation, keys.size());
    for (const std::string& key : keys) program.checks.on_asked(OperationKind::put, key, outcome.operation);
    flow::BulkOrder order = program.host.order_of(outcome.operation);
    for (const std::string& key : keys) order.entries.emplace_back(key, std::to_string(outcome.operation));
    order.callback = [this, &program, outcome, then](const BulkResult& result) mutable {
      if (!result) outcome.error = result.error();
      tell(program, outcome, then);
    };
    program.host.start(std::move(order));
  });
}

void Deployment::tell(const Program& program, const Outcome& outcome, const Then& then) {
  trace_("client {}: operation {} ends: {}", program.index, outcome.operation,
         outcome.error ? outcome.error->describe() : "ok " + outcome.stored);
  ++report_.operations;
  if (!outcome.error) ++report_.succeeded;
  then(outcome);
}

Deployment::Outcome Deployment::run(Program& program, OperationKind kind, const std::string& key) {
  std::optional<Outcome> told;
  submit(program, kind, key, [&](const Outcome& outcome) { told = outcome; });
  await(2 * scenario_.options.timeout, "a callback", [&] { return told.has_value(); });
  return *told;
}

void Deployment::expect_success(Program& program, OperationKind kind, const std::string& key, const char* check) {
  if (const std::optional<Error> error = run(program, kind, key).error)
    throw Violation{Violation::Kind::guarantee, check,
                    fmt::format("client {} fails: {}", program.index, error->describe())};
}

void Deployment::close(Program& program) {
  program.host.post([this, &program] {
    if (program.state != Program::State::running) return;
    program.state = Program::State::closing;
    program.closed_at = now();
    if (!scenario_.awaits_openings) return end(program);
    program.host.close(scenario_.options.timeout);
  });
}

void Deployment::end(Program& program) {
  program.state = Program::State::ended;
  program.host.pause(24h);
  program.host.network().reset(0);
}

/// A client can't clean up during a fault, nor right after one, when it has to reconnect and its shards are closed.
void Deployment::check_what_is_left(const Program& program) {
  if (program.closed_at < calm_since_ + 2s) return;
  guarantees_.check_lock_is_left(program.index, stored(util::lock_key));
  for (const std::string& key : guarantees_.measuring_keys(program.index))
    guarantees_.check_is_removed(program.index, key, stored(key));
}

// --- faults ---

void Deployment::kill(Program& program) {
  if (program.state == Program::State::ended) return;
  trace_("client {} is killed", program.index);
  calm_since_ = std::max(calm_since_, now());
  guarantees_.on_kill(program.index);
  end(program);
}

void Deployment::freeze(Program& program, Duration time) {
  calm_since_ = std::max(calm_since_, now() + time);
  guarantees_.on_freeze(program.index, time);
  program.host.pause(time);
}

void Deployment::restart_server(Duration down) {
  if (!servers_.running(0)) return;
  calm_since_ = std::max(calm_since_, now() + down);
  servers_.stop(0);
  for (Program& program : programs_) {
    if (program.state != Program::State::ended) program.host.network().reset(0);
  }
  agenda_.after(down, [this] {
    servers_.restart(0);
    record_at_start_ = recorded_in(stored(util::lock_key).value_or(""));
    guarantees_.on_restart();
  });
}

// --- time ---

bool Deployment::advance(TimePoint end_time) {
  const bool has_advanced = agenda_.advance(end_time);
  for (Program& program : programs_) {
    if (program.state != Program::State::closing || !program.host.session().closed()) continue;
    // As in a real client, what the last turn has sent is lost when the connection closes.
    end(program);
    agenda_.after(500ms, [this, &program] { check_what_is_left(program); });
  }
  if (agenda_.steps() > 5'000'000) guarantees_.fail("endless", "the run exceeds the step limit");
  if (guarantees_.violation()) throw Violation{*guarantees_.violation()};
  return has_advanced;
}

void Deployment::await(Duration limit, const char* what, const std::function<bool()>& done) {
  const TimePoint end_time = now() + limit;
  while (!done() && advance(end_time)) continue;
  if (!done())
    throw Violation{Violation::Kind::guarantee, "progress",
                    fmt::format("waited {} for {}", util::to_text(limit), what)};
}

void Deployment::pass(Duration time) {
  for (const TimePoint end_time = now() + time; advance(end_time);) continue;
}

void Deployment::finish() {
  pass(std::max(calm_since_, now()) - now());
  for (Program& program : programs_) close(program);
  await(scenario_.options.timeout + scenario_.cluster.opening + 2s, "the clients to close", [this] {
    return std::ranges::all_of(programs_, [](const Program& each) { return each.state == Program::State::ended; });
  });
  guarantees_.check_openings();
  pass(1s);
}

std::string Deployment::key_in(std::uint32_t shard, const std::string& prefix) const {
  for (std::uint64_t number = 0;; ++number) {
    std::string key = prefix + std::to_string(number);
    if (shard_of(key, scenario_.cluster.total_shards) == shard) return key;
  }
}

}  // namespace norikv::simulation
