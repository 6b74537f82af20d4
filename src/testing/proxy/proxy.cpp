#include <norikv/testing/proxy.hpp>

#include <algorithm>
#include <utility>

#include "testing/faults/fault_state.hpp"
#include "testing/port.hpp"
#include "testing/proxy/proxy_loop.hpp"
#include "testing/proxy/relay.hpp"
#include "util/address.hpp"
#include "util/make_error.hpp"

namespace norikv::testing {
namespace {

tl::unexpected<Error> fail(ErrorCode code, std::string_view message) {
  return tl::unexpected(util::make_error(code, message));
}

Result<std::uint16_t> port_of(std::string_view server) {
  const auto address = util::parse_address(server);
  if (address && address->kind == util::Address::Kind::ipv4 && address->host == "127.0.0.1") return address->port;
  return fail(ErrorCode::invalid_argument,
              "a proxy's server must be an address such as 127.0.0.1:7447, and not " + std::string(server));
}

}  // namespace

struct Proxy::Impl {
  Impl(ReservedPort reserved, std::uint16_t server)
      : port(std::move(reserved)), address("127.0.0.1:" + std::to_string(port.number())), loop(port.number(), server) {}

  /// Calls `apply` now, and `undo` when the fault is healed.
  template <class Apply, class Undo>
  static Fault fault(const std::shared_ptr<Impl>& self, FaultBook::Hits hits, Apply apply, Undo undo) {
    self->loop.run([&](Relay& relay) { apply(relay); });
    return Fault(std::make_unique<Fault::State>(Fault::State{std::move(hits), [weak = std::weak_ptr(self), undo] {
                                                               const auto alive = weak.lock();
                                                               if (alive)
                                                                 alive->loop.run([&](Relay& relay) { undo(relay); });
                                                             }}));
  }

  static Fault answer(const std::shared_ptr<Impl>& self, std::optional<std::uint16_t> http_status,
                      Interception requests) {
    auto hits = std::make_shared<std::atomic<std::uint64_t>>(0);
    const AnswerPlan plan{http_status, requests, hits};
    return fault(
        self, hits, [&](Relay& relay) { relay.add_answer(plan); }, [hits](Relay& relay) { relay.remove_answer(hits); });
  }

  ReservedPort port;
  std::string address;
  ProxyLoop loop;
};

Result<Proxy> Proxy::start(std::string_view server, std::uint16_t port) {
  const Result<std::uint16_t> target = port_of(server);
  if (!target) return tl::unexpected(target.error());
  std::optional<ReservedPort> reserved = ReservedPort::take(port);
  if (!reserved) return fail(ErrorCode::unavailable, "port " + std::to_string(port) + " of 127.0.0.1 is taken");
  auto impl = std::make_shared<Impl>(std::move(*reserved), *target);
  bool listening = false;
  impl->loop.run([&](Relay& relay) { listening = relay.listen(); });
  if (!listening) return fail(ErrorCode::unavailable, "port " + std::to_string(port) + " of 127.0.0.1 is taken");
  return Proxy(std::move(impl));
}

Proxy::Proxy(std::shared_ptr<Impl> impl) noexcept : impl_(std::move(impl)) {}
Proxy::Proxy(Proxy&&) noexcept = default;
Proxy& Proxy::operator=(Proxy&&) noexcept = default;
Proxy::~Proxy() = default;

const std::string& Proxy::address() const noexcept { return impl_->address; }

void Proxy::cut(Ending ending) {
  impl_->loop.run([&](Relay& relay) { relay.cut_all(ending); });
}

Fault Proxy::cut_after(std::uint64_t bytes, Direction direction, Ending ending) {
  auto hits = std::make_shared<std::atomic<std::uint64_t>>(0);
  const CutPlan plan{bytes, direction, ending, hits};
  return Impl::fault(
      impl_, hits, [&](Relay& relay) { relay.add_cut(plan); }, [hits](Relay& relay) { relay.remove_cut(hits); });
}

Fault Proxy::cut_after_resets(std::uint64_t streams) {
  auto hits = std::make_shared<std::atomic<std::uint64_t>>(0);
  const ResetLimit limit{streams, hits};
  return Impl::fault(
      impl_, hits, [&](Relay& relay) { relay.add_reset_limit(limit); },
      [hits](Relay& relay) { relay.remove_reset_limit(hits); });
}

Fault Proxy::reply_with(std::uint16_t http_status, Interception requests) {
  return Impl::answer(impl_, http_status, requests);
}

Fault Proxy::refuse_streams(Interception requests) { return Impl::answer(impl_, std::nullopt, requests); }

Result<void> Proxy::redirect(std::string_view server, Ending ending) {
  return port_of(server).map([&](std::uint16_t port) {
    impl_->loop.run([&](Relay& relay) {
      relay.set_server(port);
      relay.cut_all(ending);
    });
  });
}

Fault Proxy::delay(ClampedDuration time) {
  return Impl::fault(
      impl_, {}, [&](Relay& relay) { relay.add_delay(time); }, [time](Relay& relay) { relay.remove_delay(time); });
}

Fault Proxy::throttle(std::uint64_t bytes_per_second) {
  return Impl::fault(
      impl_, {}, [&](Relay& relay) { relay.add_limit(bytes_per_second); },
      [bytes_per_second](Relay& relay) { relay.remove_limit(bytes_per_second); });
}

Fault Proxy::hold() {
  return Impl::fault(
      impl_, {}, [](Relay& relay) { relay.hold(); }, [](Relay& relay) { relay.release(); });
}

Fault Proxy::refuse() {
  return Impl::fault(
      impl_, {}, [](Relay& relay) { relay.refuse(); }, [](Relay& relay) { relay.accept(); });
}

Proxy::Counters Proxy::counters() const {
  Counters counters;
  impl_->loop.run([&](Relay& relay) { counters = relay.counters(); });
  return counters;
}

}  // namespace norikv::testing
