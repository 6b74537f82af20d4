#include "transport/h2/line.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "util/earlier.hpp"
#include "util/random.hpp"

namespace norikv::transport::h2 {
namespace {

TimePoint now() { return std::chrono::steady_clock::now(); }

// Reconnect backoff, with the same multiplier and jitter as gRPC's.
constexpr double growth = 1.6;
constexpr double jitter = 0.2;

util::Address parsed(const std::string& name) {
  // The client validates addresses earlier. An invalid one is treated as a name, which then fails to resolve.
  return util::parse_address(name).value_or(util::Address{util::Address::Kind::name, name, 0});
}

}  // namespace

Line::Line(Shared& shared, LineOwner& owner, std::string name, Duration connect_timeout)
    : shared_(shared),
      owner_(owner),
      name_(std::move(name)),
      address_(parsed(name_)),
      proxy_(shared.options.use_http_proxy ? proxy_of_environment(address_) : std::nullopt),
      connect_timeout_(connect_timeout),
      // The grpc transport also rounds up. With a tiny interval, the loop would do nothing but exchange PINGs.
      keepalive_(std::chrono::ceil<std::chrono::milliseconds>(shared.options.keepalive)),
      random_(util::system_seed()) {}

// --- exchanges ---

void Line::submit(Exchange& exchange, TimePoint now) {
  exchange.line = this;
  if (idle() && now < next_attempt_) return fail(exchange);
  if (current_ != nullptr && waiting_.empty() && current_->has_room()) {
    if (current_->open(exchange, now)) return;
    on_draining(*current_);
  }
  waiting_.push_back(exchange);
  if (current_ != nullptr) current_->on_queued(now);
  if (idle()) begin();
}

void Line::take_back(Exchange& exchange) {
  if (exchange.connection != nullptr) {
    exchange.connection->abandon(exchange);
  } else {
    waiting_.remove(exchange);
  }
  exchange.line = nullptr;
}

bool Line::is_busy() const noexcept {
  if (current_ == nullptr || current_->has_missed_ping()) return false;
  return current_->awaited_replies() + waiting_.calls() > 0;
}

void Line::fail(Exchange& exchange) {
  exchange.line = nullptr;
  owner_.on_end(exchange, Outcome{last_failure_});
}

void Line::on_end(Exchange& exchange, Outcome&& outcome) {
  exchange.line = nullptr;
  owner_.on_end(exchange, std::move(outcome));
}

// --- attempts ---

std::optional<core::Outage> Line::outage() const {
  if (starts_over_) return std::nullopt;
  if (current_ != nullptr && current_->is_unresponsive()) return core::unanswered_check(name_);
  if (has_failed_) return core::Outage{last_failure_.message, last_failure_.incident};
  return std::nullopt;
}

void Line::reconnect(TimePoint now) {
  if (current_ != nullptr) current_->on_queued(now);
  if (idle() && now >= next_attempt_) begin();
}

void Line::start_over() {
  if (works()) return;
  starts_over_ = true;
  // An attempt without an answer is given up, because the kernel may repeat its first packet only much later.
  const bool awaits_answer = dialling_ && std::ranges::none_of(trying_, &Connection::has_room);
  if (current_ != nullptr && !awaits_answer) return current_->end_backoff(now());
  for (auto& attempt : trying_) discard(std::move(attempt));
  trying_.clear();
  dialling_ = has_failed_ = false;
  pause_ = Duration::zero();
  next_attempt_ = {};
  if (!waiting_.empty() || current_ != nullptr) begin();
}

const util::Address& Line::first_hop() const noexcept { return *proxy_ ? (*proxy_)->address : address_; }

void Line::on_security() {
  if (std::exchange(postponed_, false) && !dialling_ && wanted()) begin();
}

bool Line::is_outdated() const noexcept {
  return current_ != nullptr ? current_->is_outdated() : std::ranges::any_of(trying_, &Connection::is_outdated);
}

void Line::begin() {
  postponed_ = shared_.awaits_security;
  if (postponed_) return;
  const TimePoint at = now();
  dialling_ = true;
  plan_.restart(at);
  failures_.clear();
  dialled_ = Dialled::no_answer;
  if (!proxy_) return give_up(proxy_.error());
  if (first_hop().kind != util::Address::Kind::name) {
    plan_.assign(endpoints_of(first_hop()));
    return dial_next();
  }
  if (lookup_ != nullptr) return;  // the look-up of the previous attempt is still pending
  LookupOwner& self = *this;
  lookup_ = std::make_unique<Lookup>(shared_.events, first_hop(), self, at);
}

std::string Line::timeout_message() const {
  if (current_ != nullptr) return "Not sent in time: the server takes no more requests on its connection";
  if (lookup_ != nullptr && trying_.empty())
    return "Not sent in time: " + first_hop().host + " is still being looked up";
  return "Not sent in time: there is no connection yet" + (failures_.empty() ? "" : " (" + failures_ + ")");
}

void Line::on_lookup(std::vector<Endpoint> found, std::string error) {
  const std::unique_ptr<Lookup> over = std::move(lookup_);
  if (!found.empty()) plan_.assign(std::move(found));
  if (!dialling_ || !trying_.empty()) return;  // the new addresses are dialled later
  // If the look-up failed, the addresses of the previous one may still be valid.
  if (!plan_.has_next()) return give_up("The name could not be looked up: " + error);
  dial_next();
}

void Line::dial_next() {
  dialling_ = true;
  ConnectionOwner& self = *this;
  const TimePoint at = now();
  auto attempt =
      std::make_unique<Connection>(shared_, self, name_, address_, *proxy_ ? &**proxy_ : nullptr, keepalive_);
  const std::string error = attempt->start(plan_.take(at), connect_timeout_, at);
  if (error.empty()) {
    trying_.push_back(std::move(attempt));
    return owner_.on_output(*trying_.back());  // no output yet, but this schedules its deadlines
  }
  const Dialled dialled = attempt->dialled();
  discard(std::move(attempt));
  attempt_failed(dialled, error);
}

void Line::attempt_failed(Dialled dialled, const std::string& why) {
  dialled_ = std::max(dialled_, dialled);
  // Collects all errors, because an earlier address may have the relevant one, such as a wrong certificate.
  if (!failures_.contains(why)) failures_ += (failures_.empty() ? "" : "; ") + why;
  if (plan_.has_next() && wanted()) return dial_next();
  if (trying_.empty()) give_up(failures_ + (lookup_ != nullptr ? "; its name is still being looked up" : ""));
}

std::optional<TimePoint> Line::next_dial() const noexcept {
  const auto connecting = [](const std::unique_ptr<Connection>& attempt) { return attempt->connecting(); };
  // No further address is dialled while an attempt has a TCP connection.
  if (!dialling_ || !wanted() || !std::ranges::all_of(trying_, connecting)) return std::nullopt;
  return plan_.next_at();
}

void Line::choose(Connections::iterator greeted) {
  dialling_ = has_failed_ = starts_over_ = false;
  owner_.on_connectivity();
  current_ = std::move(*greeted);
  trying_.erase(greeted);
  for (auto& other : trying_) discard(std::move(other));
  trying_.clear();
  failures_.clear();
}

void Line::discard(std::unique_ptr<Connection> connection) {
  connection->drop();
  shared_.discarded.push_back(std::move(connection));
}

void Line::give_up(const std::string& why) {
  const bool was_dialling = std::exchange(dialling_, false);
  starts_over_ = false;
  owner_.on_connectivity();
  if (current_ != nullptr) return current_->on_replacement_failed(now(), waiting_.calls());
  // A proxy may close a connection that no request has needed, which says nothing about the node.
  has_failed_ = was_dialling || !waiting_.empty();
  const Backoff& options = shared_.options.reconnect;
  const auto longer = std::chrono::duration_cast<Duration>(pause_ * growth);
  pause_ = std::min(std::max(longer, options.base), options.cap);
  const double factor = 1 + jitter * (2 * random_.unit() - 1);
  next_attempt_ = now() + std::chrono::duration_cast<Duration>(pause_ * factor);
  last_failure_ = {Status::unavailable, "No connection to " + name_, core::Sent::not_sent};
  if (proxy_ && *proxy_) {
    last_failure_.message += " through the proxy " + host_and_port((*proxy_)->address);
  } else if (dialled_ == Dialled::refused) {
    last_failure_.incident = core::Incident::connection_refused;
  }
  last_failure_.message += ": " + why;
  while (!waiting_.empty()) fail(waiting_.pop_front());
}

// --- connection events ---

void Line::on_room(Connection& connection) {
  const auto attempt = std::ranges::find(trying_, &connection, &std::unique_ptr<Connection>::get);
  if (attempt != trying_.end()) {
    if (current_ != nullptr) return current_->on_replacement_ready(now());
    choose(attempt);
  }
  if (&connection != current_.get()) return;
  pause_ = Duration::zero();
  next_attempt_ = {};
  const TimePoint at = now();
  while (!waiting_.empty() && connection.has_room()) {
    Exchange& exchange = waiting_.pop_front();
    if (connection.open(exchange, at)) continue;
    waiting_.push_back(exchange);
    return on_draining(connection);
  }
}

void Line::on_draining(Connection& connection) {
  if (connection.pinged_too_often()) keepalive_ *= 2;  // as in gRPC's keepalive specification
  if (&connection != current_.get()) return;
  draining_.push_back(std::move(current_));
  // A GOAWAY before any request counts as a failed attempt, so the backoff applies.
  if (trying_.empty() && !waiting_.empty() && !connection.carried())
    return attempt_failed(connection.dialled(), "the server is going away");
  replace_current();
}

void Line::replace_current() {
  const auto greeted = std::ranges::find_if(trying_, [](const auto& attempt) { return attempt->has_room(); });
  if (greeted != trying_.end()) return on_room(**greeted);
  if (!dialling_ && !waiting_.empty()) begin();
}

void Line::on_silent(Connection& connection) {
  if (&connection != current_.get()) return connection.on_replacement_failed(now(), 0);  // it gets no new requests
  begin();
}

void Line::on_responsive(Connection& connection) {
  if (&connection != current_.get()) return;
  for (auto& attempt : trying_) discard(std::move(attempt));
  trying_.clear();
  dialling_ = postponed_ = starts_over_ = false;
  owner_.on_connectivity();
}

void Line::on_down(Connection& connection, const std::string& why) {
  if (&connection == current_.get()) {
    shared_.discarded.push_back(std::move(current_));
    if (trying_.empty() && !connection.carried()) return attempt_failed(connection.dialled(), why);
    return replace_current();
  }
  for (Connections* const list : {&trying_, &draining_}) {
    const auto found = std::ranges::find(*list, &connection, &std::unique_ptr<Connection>::get);
    if (found == list->end()) continue;
    shared_.discarded.push_back(std::move(*found));
    list->erase(found);
    if (list == &trying_) attempt_failed(connection.dialled(), why);
    return;
  }
}

bool Line::tidy() {
  std::erase_if(draining_, [this](std::unique_ptr<Connection>& connection) {
    if (!connection->unused()) return false;
    discard(std::move(connection));
    return true;
  });
  if (!retired_ || !waiting_.empty() || !draining_.empty()) return false;
  if (current_ != nullptr && !current_->unused()) return false;
  drop();
  return true;
}

void Line::drop() {
  lookup_.reset();
  if (current_ != nullptr) discard(std::move(current_));
  for (Connections* const list : {&trying_, &draining_}) {
    for (auto& connection : *list) discard(std::move(connection));
    list->clear();
  }
  dialling_ = false;
}

void Line::add_traffic(core::LinkTraffic& sum, TimePoint now) const {
  if (current_ != nullptr) sum.add(current_->traffic(now));
  for (const auto& connection : draining_) sum.add(connection->traffic(now));
}

void Line::read() {
  // A connection that has closed removes itself from the list.
  for (std::size_t i = draining_.size(); i-- > 0;) draining_[i]->read();
  if (current_ != nullptr) current_->read();
}

// --- timers ---

std::optional<TimePoint> Line::next_deadline() const noexcept {
  std::optional<TimePoint> next = next_dial();
  if (lookup_ != nullptr) next = util::earlier(next, lookup_->next_deadline());
  const auto count = [&](const std::unique_ptr<Connection>& connection) {
    next = util::earlier(next, connection->next_deadline());
  };
  if (current_ != nullptr) count(current_);
  for (const auto& connection : trying_) count(connection);
  for (const auto& connection : draining_) count(connection);
  return next;
}

void Line::advance_to(TimePoint now) {
  if (lookup_ != nullptr) lookup_->advance_to(now);
  if (current_ != nullptr) current_->advance_to(now);
  // The lists change during these loops: a failed connection is removed, the next attempt is appended, and a successful
  // attempt removes all others.
  for (std::size_t i = trying_.size(); i-- > 0;) {
    if (i < trying_.size()) trying_[i]->advance_to(now);
  }
  for (std::size_t i = draining_.size(); i-- > 0;) draining_[i]->advance_to(now);
  if (const auto due = next_dial(); due && now >= *due) dial_next();
}

}  // namespace norikv::transport::h2
