#include "transport/h2/lookup.hpp"

#include <netdb.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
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
constexpr int most_threads = 64;
std::atomic<int> threads{0};

std::vector<Endpoint> endpoints_in(const addrinfo* found) {
  std::vector<Endpoint> endpoints;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    Endpoint endpoint;
    if (one->ai_addrlen > sizeof endpoint.storage) continue;
    std::memcpy(&endpoint.storage, one->ai_addr, one->ai_addrlen);
    endpoint.size = one->ai_addrlen;
    endpoints.push_back(endpoint);
  }
  return endpoints;
}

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
  int family;
  std::function<void(std::vector<Endpoint> found, std::string error)> answer;

  void run() const {
    addrinfo hints{};
    hints.ai_family = family;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &found);
    const int system_error = errno;
    std::vector<Endpoint> endpoints;
    if (error == 0) {
      endpoints = endpoints_in(found);
      freeaddrinfo(found);
    }
    answer(std::move(endpoints), error == EAI_SYSTEM ? std::generic_category().message(system_error)
                                                     : std::string(error == 0 ? "" : gai_strerror(error)));
  }
};

/// Returns an error number, or 0.
int start_query(Query query) {
  if (++threads > most_threads) {
    --threads;
    return EAGAIN;
  }
  auto thread = loop::start_thread([query = std::move(query)] {
    query.run();
    --threads;
  });
  if (!thread) {
    --threads;
    return thread.error().value();
  }
  thread->detach();
  return 0;
}

}  // namespace

Lookup::Lookup(loop::EventLoop& loop, const util::Address& address, LookupOwner& owner, TimePoint now)
    : host_(address.host),
      port_(std::to_string(address.port)),
      owner_(owner),
      mailbox_(std::make_shared<Mailbox>(loop, *this)),
      ask_again_(now + combined_limit) {
  ask(AF_UNSPEC);
}

Lookup::~Lookup() {
  mailbox_->lookup = nullptr;
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->loop = nullptr;
}

void Lookup::advance_to(TimePoint now) {
  if (!ask_again_ || now < *ask_again_) return;
  ask_again_.reset();
  ask(AF_INET6);
  ask(AF_INET);
}

void Lookup::ask(int family) {
  const auto answer = [mailbox = mailbox_](std::vector<Endpoint> found, std::string error) {
    const std::lock_guard lock(mailbox->mutex);
    if (mailbox->loop == nullptr) return;
    (void)mailbox->loop->post([mailbox, found = std::move(found), error = std::move(error)]() mutable {
      if (mailbox->lookup != nullptr) mailbox->lookup->on_answer(std::move(found), std::move(error));
    });
  };
  ++pending_;
  const int error = start_query({host_, port_, family, answer});
  if (error != 0) answer({}, "can't start a resolver thread (" + std::generic_category().message(error) + ")");
}

void Lookup::on_answer(std::vector<Endpoint> found, std::string error) {
  // A family that has no addresses says nothing about the other one.
  if (--pending_ > 0 && found.empty()) return;
  owner_.on_lookup(std::move(found), std::move(error));
}

}  // namespace norikv::transport::h2
