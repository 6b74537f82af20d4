#include "transport/h2/lookup.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <mutex>
#include <system_error>
#include <utility>

#include "loop/thread.hpp"

namespace norikv::transport::h2 {
namespace {

// If the combined query takes longer than this, each address family is also queried separately. A healthy name server
// needs far less.
constexpr Duration combined_limit = std::chrono::milliseconds{300};

// Process-wide, so that short-lived clients do not accumulate threads while a name server is unresponsive.
constexpr int max_threads = 64;
std::atomic<int> threads{0};

}  // namespace

/// Passes results from the resolver threads to the look-up, which it can outlive.
struct Lookup::Mailbox {
  explicit Mailbox(loop::EventLoop& events, Lookup& asker) : loop(&events), lookup(&asker) {}

  std::mutex mutex;
  loop::EventLoop* loop;  // null once the look-up is destroyed; guarded by `mutex`
  Lookup* lookup;         // null once the look-up is destroyed; loop thread only
};

namespace {

struct Query {
  std::string host;
  std::string port;
  std::optional<platform::Family> only;
  std::function<void(std::vector<Endpoint> found, std::string error)> answer;

  void run() const {
    auto found = platform::resolve(host, port, only);
    if (!found) return answer({}, std::move(found.error()));
    answer(std::move(*found), "");
  }
};

std::error_code start_query(Query query) {
  if (++threads > max_threads) {
    --threads;
    return std::make_error_code(std::errc::resource_unavailable_try_again);
  }
  auto thread = loop::start_thread([query = std::move(query)] {
    query.run();
    --threads;
  });
  if (!thread) {
    --threads;
    return thread.error();
  }
  thread->detach();
  return {};
}

}  // namespace

Lookup::Lookup(loop::EventLoop& loop, const util::Address& address, LookupOwner& owner, TimePoint now)
    : host_(address.host),
      port_(std::to_string(address.port)),
      owner_(owner),
      mailbox_(std::make_shared<Mailbox>(loop, *this)),
      ask_again_(now + combined_limit) {
  ask(std::nullopt);
}

Lookup::~Lookup() {
  mailbox_->lookup = nullptr;
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->loop = nullptr;
}

void Lookup::advance_to(TimePoint now) {
  if (!ask_again_ || now < *ask_again_) return;
  ask_again_.reset();
  ask(platform::Family::ipv6);
  ask(platform::Family::ipv4);
}

void Lookup::ask(std::optional<platform::Family> only) {
  const auto answer = [mailbox = mailbox_](std::vector<Endpoint> found, std::string error) {
    const std::lock_guard lock(mailbox->mutex);
    if (mailbox->loop == nullptr) return;
    (void)mailbox->loop->post([mailbox, found = std::move(found), error = std::move(error)]() mutable {
      if (mailbox->lookup != nullptr) mailbox->lookup->on_answer(std::move(found), std::move(error));
    });
  };
  ++pending_;
  if (const std::error_code error = start_query({host_, port_, only, answer}))
    answer({}, "can't start a resolver thread (" + error.message() + ")");
}

void Lookup::on_answer(std::vector<Endpoint> found, std::string error) {
  // A family that has no addresses says nothing about the other one.
  if (--pending_ > 0 && found.empty()) return;
  owner_.on_lookup(std::move(found), std::move(error));
}

}  // namespace norikv::transport::h2
