#include "conformance/endpoint.hpp"

#include <uv.h>
#ifndef _WIN32
#include <unistd.h>
#endif

#include <cerrno>
#include <cstdlib>
#include <iterator>
#include <random>
#include <set>
#include <sstream>
#include <stdexcept>
#include <system_error>

#include <norikv/url.hpp>

namespace norikv::test {
namespace {

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

/// The parts of a list with commas, semicolons or white space between them.
std::vector<std::string> split(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](char letter) { return letter == ',' || letter == ';'; }, ' ');
  std::istringstream stream(text);
  return {std::istream_iterator<std::string>{stream}, {}};
}

std::string random_hex() {
  std::random_device source;
  std::ostringstream text;
  for (int i = 0; i < 4; ++i) text << std::hex << source();
  return text.str();
}

/// The kind of server that NORIKV_TEST_PROFILE names.
struct ServerKind {
  Profile profile = Profile::norikv;
  bool restarted = false;  ///< Put and get return different versions, as after a restart of the real server.
};

ServerKind named_kind() {
  const std::string name = variable("NORIKV_TEST_PROFILE");
  if (name.empty() || name == to_string(Profile::norikv)) return {};
  if (name == to_string(Profile::replicated)) return {.profile = Profile::replicated};
  if (name == "restarted") return {.restarted = true};
  throw std::runtime_error("NORIKV_TEST_PROFILE: \"" + name + "\" is no profile");
}

std::uint32_t shard_count(const std::string& text) {
  std::istringstream stream(text);
  std::uint32_t count = 0;
  if (!(stream >> count) || !(stream >> std::ws).eof() || count == 0) {
    throw std::runtime_error("NORIKV_TEST_SHARDS: \"" + text + "\" is no number of shards");
  }
  return count;
}

[[noreturn]] void throw_socket_error(const char* call) {
#ifdef _WIN32
  const int error = WSAGetLastError();
#else
  const int error = errno;
#endif
  throw std::system_error(error, std::system_category(), call);
}

}  // namespace

Endpoint& Endpoint::instance() {
  static Endpoint one;  // constructed in the first case, so it is destroyed before gRPC's statics
  if (!one.failure_.empty()) FAIL(one.failure_);
  return one;
}

Endpoint::Endpoint() : plain_url_(variable("NORIKV_TEST_PLAIN_URL") == "1"), run_(random_hex()) {
  nodes_ = split(variable("NORIKV_TEST_NODES"));
  const std::string shards = variable("NORIKV_TEST_SHARDS");
  const ServerKind kind = named_kind();
  if (nodes_.empty() || !variable("NORIKV_TEST_PROFILE").empty()) profile_ = kind.profile;
  restarted_ = kind.restarted;
  if (!nodes_.empty()) {
    knows_shards_ = !shards.empty();
    total_shards_ = knows_shards_ ? shard_count(shards) : 1024;
    disposable_ = variable("NORIKV_TEST_DISPOSABLE") == "1";
    find_out();
    return;
  }
#ifdef NORIKV_WITH_TESTING
  own_ =
      std::make_shared<Cluster>(start({.nodes = kind.profile == Profile::replicated ? 3u : 1u,
                                       .total_shards = shards.empty() ? 4 : shard_count(shards),
                                       .profile = kind.profile,
                                       .vectors = kind.profile == Profile::replicated ? testing::VectorService::working
                                                                                      : testing::VectorService::none}));
  nodes_ = own_->addresses();
  total_shards_ = own_->config().total_shards;
  if (restarted_) restart();
#else
  failure_ = "this build has no in-process cluster: set NORIKV_TEST_NODES";
#endif
}

#ifdef NORIKV_WITH_TESTING
void Endpoint::restart() {
  {
    Client client = made(create(options()));
    for (const std::uint32_t shard : shards()) {
      const PutOutcome written;
      client.put(key("before the restart", shard), "value", written.callback());
      REQUIRE(written.wait(60s));
    }
  }
  own_->stop(0);
  REQUIRE(own_->restart(0));
}
#endif

void Endpoint::find_out() {
  auto client = create(options());
  if (!client) {
    failure_ = "NORIKV_TEST_NODES: " + client.error().describe();
    return;
  }
  const ReadyOutcome ready;
  client->wait_ready({.timeout = 15s}, ready.callback());
  if (!ready.wait(60s) || !ready.result()) failure_ = "no node of NORIKV_TEST_NODES answers";
  // Not checked for a single node, because case (23) must be the first to use its shards.
  if (!failure_.empty() || nodes_.size() < 2) return;
  const GetOutcome found;
  client->get(key("leader", 0), {.timeout = 15s}, found.callback());
  if (!found.wait(60s))
    failure_ = "a get is not answered";
  else if (!found.result())
    failure_ = "the nodes answer, but shard 0 does not: " + found.result().error().describe();
}

ClientOptions Endpoint::options() const {
  ClientOptions options{.nodes = nodes_, .total_shards = total_shards_};
  if (plain_url_) {
    std::string url;
    for (const std::string& node : nodes_) url += (url.empty() ? "norikv://" : ",") + node;
    options = options_from_url(url).value();
  }
  options.timeout = 30s;
  if (disposable_) options.limits.entry_bytes = max_key_size + max_value_size;
  return options;
}

std::vector<std::uint32_t> Endpoint::shards() const {
  std::vector<std::uint32_t> used;
  for (std::uint32_t shard = 0; shard < total_shards_ && shard < 4; ++shard) used.push_back(shard);
  return used;
}

std::string Endpoint::unique(std::string_view prefix) {
  return std::string(prefix) + "/" + run_ + "/" + std::to_string(++keys_);
}

std::string Endpoint::key(std::string_view prefix) {
  const auto used = static_cast<std::uint32_t>(shards().size());
  for (;;) {
    std::string candidate = unique(prefix);
    if (lasting_shard(candidate) < used) return candidate;
  }
}

std::string Endpoint::key(std::string_view prefix, std::uint32_t shard) {
  for (;;) {
    std::string candidate = unique(prefix);
    if (lasting_shard(candidate) == shard) return candidate;
  }
}

bool Endpoint::may_lack(Feature feature) const {
  if (!profile_) return true;
  const bool replicated = profile_ == Profile::replicated;
  switch (feature) {
    case Feature::several_nodes:
    case Feature::leader_hints:
      return !replicated || nodes_.size() < 2;
    case Feature::atomic_conditions:
      return !replicated;
    case Feature::vectors:
      return !replicated || !own_;
    case Feature::common_idempotency_keys:
      return false;
    case Feature::several_shards:
      return total_shards_ == 1;
    case Feature::common_versions:
      return restarted_;
  }
  return true;
}

void skip_without(Feature feature, const std::string& reason) {
  if (!endpoint().may_lack(feature)) FAIL("this server must not lack this: " << reason);
  skip(reason);
}

std::string unique_text() { return random_hex(); }

DeadPeer::DeadPeer(Kind kind) {
  static_cast<void>(uv_hrtime());  // makes libuv initialise Winsock
  fd_ = static_cast<int>(socket(AF_INET, SOCK_STREAM, 0));
  if (fd_ < 0) throw_socket_error("socket");
  sockaddr_in address{};
  uv_ip4_addr("127.0.0.1", 0, &address);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (bind(fd_, generic, size) != 0) throw_socket_error("bind");
  if (getsockname(fd_, generic, &size) != 0) throw_socket_error("getsockname");
  if (kind == Kind::silent && listen(fd_, 64) != 0) throw_socket_error("listen");
  address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
}

#ifdef _WIN32
DeadPeer::~DeadPeer() { closesocket(fd_); }
#else
DeadPeer::~DeadPeer() { close(fd_); }
#endif

}  // namespace norikv::test
