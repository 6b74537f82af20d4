#include "transport/grpc/channels.hpp"

#include <arpa/inet.h>
#include <grpc/grpc.h>
#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <climits>
#include <utility>

#include <norikv/version.hpp>

#include "transport/grpc/retiring.hpp"
#include "transport/grpc/tls_exit.hpp"
#include "transport/grpc/tsan.hpp"
#include "transport/tcp/proxy.hpp"
#include "transport/tls/lifetime.hpp"
#include "util/address.hpp"

namespace norikv::transport {
namespace {

constexpr std::string_view unix_scheme = "unix:";

// Limit for a reply's metadata, in bytes. If it is exceeded, gRPC closes the connection and fails all calls on it, so
// it is far above the default of 8 KiB.
constexpr int largest_metadata = 256 * 1024;

constexpr Duration longest_lookup = std::chrono::seconds{8};

// gRPC parses a target as a URI; these characters need no escaping in its path.
bool plain_in_uri(char c) noexcept {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("/:@-._~!$&'()*+,;=").contains(c);
}

std::string percent_encoded(std::string_view text) {
  constexpr char digits[] = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    if (plain_in_uri(c)) {
      encoded += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      encoded += {'%', digits[byte >> 4], digits[byte & 15]};
    }
  }
  return encoded;
}

bool is_ipv4(std::string_view host) {
  in_addr parsed{};
  return inet_pton(AF_INET, std::string(host).c_str(), &parsed) == 1;
}

// gRPC compares an IPv6 address with those of a certificate as text, and sends the name as the authority, which needs
// brackets. Other names are returned unchanged.
std::string canonical_host(const std::string& host) {
  in6_addr parsed{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (inet_pton(AF_INET6, host.c_str(), &parsed) != 1) return host;
  return std::string("[") + inet_ntop(AF_INET6, &parsed, text.data(), text.size()) + "]";
}

// The name for the certificate and the authority, if it is not the one in the address. Otherwise empty.
std::string name_override(std::string_view address, const Security& security) {
  if (!security.server_name().empty()) return canonical_host(security.server_name());
  const auto node = util::parse_address(address);
  if (!security.tls() || !node || node->kind != util::Address::Kind::ipv6) return {};
  const std::string host = canonical_host(node->host);
  return address.starts_with(host) ? "" : host + ":" + std::to_string(node->port);
}

int milliseconds(Duration duration) noexcept {
  const auto count = std::chrono::ceil<std::chrono::milliseconds>(duration).count();
  return static_cast<int>(std::clamp<std::chrono::milliseconds::rep>(count, 1, INT_MAX));
}

// Reads the proxy from the environment, because gRPC versions differ in how they interpret the variables.
tcp::ProxyChoice proxy_for(std::string_view address) {
  const auto node = util::parse_address(address);
  return node ? tcp::proxy_of_environment(*node) : tcp::ProxyChoice{};
}

void set_proxy(grpc::ChannelArguments& arguments, std::string_view address) {
  const tcp::ProxyChoice choice = proxy_for(address);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, choice && !*choice ? 0 : 1);
  if (!choice || !*choice) return;  // an invalid proxy setting is left for gRPC to report
  const tcp::Proxy& proxy = **choice;
  arguments.SetString(GRPC_ARG_HTTP_PROXY, "http://" + proxy.credentials + (proxy.credentials.empty() ? "" : "@") +
                                               tcp::host_and_port(proxy.address));
}

grpc::ChannelArguments channel_arguments(std::string_view address, const ConnectionOptions& options,
                                         const Security& security, Duration lookup_time) {
  grpc::ChannelArguments arguments;
  // By default gRPC resolves a name at most every 30 s, which is slow if a node has moved. It resolves only after a
  // connection has failed, so the reconnect backoff also limits the rate.
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 500);
  // A name server may answer for IPv4 but not for IPv6. After this timeout gRPC uses the addresses that it has.
  arguments.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, milliseconds(lookup_time));
  // Channels with equal targets share a connection otherwise, also across clients.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Only the core retries. With retries, even transparent ones, gRPC 1.51 aborts the process on an answer with HTTP
  // status 200 and no grpc-status (tests/transport/proxy_answer_test.cpp).
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  if (options.use_http_proxy) {
    set_proxy(arguments, address);
  } else {
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  }
  arguments.SetInt(GRPC_ARG_CLIENT_IDLE_TIMEOUT_MS, INT_MAX);
  // The transport ends calls at their deadline. A timer of gRPC for each costs two allocations and 5 % of a call.
#ifdef GRPC_ARG_ENABLE_DEADLINE_CHECKS  // for newer versions see `send_deadline`
  arguments.SetInt(GRPC_ARG_ENABLE_DEADLINE_CHECKS, 0);
#endif
  // `Client::stats()` already reports per node what channelz would count for each call.
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  // gRPC uses its "minimum backoff" as the timeout of a connection attempt.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, milliseconds(options.connect_timeout));
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, milliseconds(options.reconnect.base));
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, milliseconds(options.reconnect.cap));
  arguments.SetMaxReceiveMessageSize(static_cast<int>(std::min<std::size_t>(options.max_reply_size, INT_MAX)));
  arguments.SetInt(GRPC_ARG_MAX_METADATA_SIZE, largest_metadata);
  arguments.SetUserAgentPrefix("norikv-cpp/" NORIKV_VERSION_STRING);
  if (options.keepalive > Duration::zero()) {
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, milliseconds(options.keepalive));
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, milliseconds(options.keepalive_timeout));
    // Without these two, gRPC stops after two pings on a stream that only receives.
    arguments.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  } else if (!ChannelSockets::available()) {
    ChannelSockets::limit_unacknowledged(arguments);
  }
  if (const std::string name = name_override(address, security); !name.empty()) {
    arguments.SetSslTargetNameOverride(name);
  } else if (address.starts_with(unix_scheme)) {
    arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, "localhost");  // newer versions would take the path
  }
  return arguments;
}

std::shared_ptr<grpc::ChannelCredentials> credentials_of(const core::TlsMaterial& material) {
  grpc::SslCredentialsOptions options;
  options.pem_root_certs = material.roots();
  options.pem_cert_chain = material.certificate;
  options.pem_private_key = material.key;
  return grpc::SslCredentials(options);
}

grpc_connectivity_state state_of(const std::shared_ptr<grpc::Channel>& channel) {
  return channel ? channel->GetState(false) : GRPC_CHANNEL_IDLE;
}

}  // namespace

std::string grpc_target(std::string_view address) {
  if (address.starts_with(unix_scheme)) {
    const std::string_view path = address.substr(unix_scheme.size());
    // Only an absolute path has a form that differs from the peer string. With a relative path, the peer does not show
    // whether a call had a connection.
    return (path.starts_with('/') ? "unix://" : "unix:") + percent_encoded(path);
  }
  if (address.starts_with('[')) return "ipv6:///" + percent_encoded(address);
  const std::string_view host = address.substr(0, address.rfind(':'));
  return (is_ipv4(host) ? "ipv4:///" : "dns:///") + percent_encoded(address);
}

Security::Security(const core::TlsMaterial& material) : material_(material) {
  facts_.tls = true;
  facts_.own_ca = !material.ca.empty();
  facts_.server_name = material.server_name;
  if (!material.certificate.empty()) facts_.certificate = SecurityFacts::Certificate::valid;
}

const std::shared_ptr<grpc::ChannelCredentials>& Security::credentials() const {
  std::call_once(created_,
                 [this] { credentials_ = tls() ? credentials_of(material_) : grpc::InsecureChannelCredentials(); });
  return credentials_;
}

SecurityFacts Security::facts() const {
  SecurityFacts facts = facts_;
  if (material_.certificate_ends && *material_.certificate_ends < std::chrono::system_clock::now())
    facts.certificate = SecurityFacts::Certificate::ended;
  return facts;
}

Link::Link(std::string_view address, const ConnectionOptions& options, std::shared_ptr<const Security> security,
           Duration time_for_lookup)
    : lookup_time(time_for_lookup),
      address_(address),
      security_(std::move(security)),
      // An attempt may last as long as the backoff that would follow it, which has 20 % jitter.
      longest_attempt_(std::max(options.connect_timeout, options.reconnect.cap + options.reconnect.cap / 5)) {
  has_proxy_ = options.use_http_proxy && proxy_for(address).value_or(std::nullopt).has_value();
  if (security_->tls()) sockets_->use_tls();
  arguments_ = std::make_unique<grpc::ChannelArguments>(channel_arguments(address, options, *security_, lookup_time));
  ChannelSockets::watch(sockets_, *arguments_);
  if (!security_->tls()) channel_ = create_channel();
}

Link::~Link() { retire(std::move(channel_), longest_attempt_); }

std::shared_ptr<grpc::Channel> Link::create_channel() const {
  return grpc::CreateCustomChannel(grpc_target(address_), security_->credentials(), *arguments_);
}

bool Link::try_connect_elsewhere(loop::EventLoop& loop) {
  if (!security_->tls() || state_of(channel_) != GRPC_CHANNEL_IDLE) return false;
  connect_ = std::make_unique<grpc::Alarm>();
  into_grpc(this);
  // The postponed calls keep this link and the loop alive.
  connect_->Set(gpr_inf_past(GPR_CLOCK_MONOTONIC), [this, &loop](bool) {
    out_of_grpc(this);
    std::shared_ptr<grpc::Channel> channel = channel_;
    if (const OpensslUse openssl; openssl.allows_others()) {
      stop_tls_at_exit();
      if (!channel) channel = create_channel();
      channel->GetState(true);
    }
    (void)loop.post([this, channel = std::move(channel)]() mutable {
      channel_ = std::move(channel);
      if (const OpensslUse openssl; !openssl.allows_others()) {
        // A channel without credentials fails every call.
        retire(std::exchange(channel_, grpc::CreateChannel("", nullptr)), longest_attempt_);
      }
      for (loop::Task& start_call : std::exchange(postponed_, {})) start_call();
    });
  });
  return true;
}

bool Link::connected() const { return state_of(channel_) == GRPC_CHANNEL_READY; }

std::uint64_t Link::socket_of_next_call() const {
  const std::uint64_t opened = sockets_->opened();
  if (connected()) return opened;
  return named() ? UINT64_MAX : opened + 1;  // a name may need a socket for each of its addresses
}

std::optional<tcp::Traffic> Link::traffic(TimePoint now) const {
  if (const std::optional<tcp::Traffic> exact = sockets_->traffic()) return exact;
  if (address_.starts_with(unix_scheme) || !connected()) return std::nullopt;
  return estimate.at(now);
}

bool Link::connecting() const {
  const grpc_connectivity_state state = state_of(channel_);
  return state != GRPC_CHANNEL_READY && state != GRPC_CHANNEL_IDLE;
}

bool Link::check_stuck(TimePoint now) {
  if (!connecting()) {
    stalled_since_.reset();
    return false;
  }
  const std::uint64_t opened = sockets_->opened();
  if (std::exchange(stalled_sockets_, opened) != opened || !stalled_since_) stalled_since_ = now;
  constexpr Duration late_timer = std::chrono::milliseconds{500};
  return now - *stalled_since_ > longest_attempt_ + (named() ? lookup_time : Duration{0}) + late_timer;
}

NodeChannels::NodeChannels(std::string_view address, const ConnectionOptions& options,
                           std::shared_ptr<const Security> security)
    : options_(options), security_(std::move(security)) {
  for (std::uint32_t i = 0; i < std::max(options.per_node, 1U); ++i)
    links_.push_back(std::make_shared<Link>(address, options, security_));
}

void NodeChannels::renew(const Link& link) {
  const Duration lookup_time = std::min(2 * link.lookup_time, longest_lookup);
  replace(link, std::make_shared<Link>(link.address(), options_, security_, lookup_time));
}

void NodeChannels::replace(const Link& link, std::shared_ptr<Link> other) {
  const auto place = std::ranges::find(links_, &link, &std::shared_ptr<Link>::get);
  if (place != links_.end()) *place = std::move(other);
}

void NodeChannels::secure_new(std::shared_ptr<const Security> security) {
  security_ = std::move(security);
  // A call that starts just as the connection ends must not reconnect with the old credentials. It fails as not sent.
  for (const auto& link : links_) link->sockets().limit(Duration::min());
}

void NodeChannels::replace_outdated() {
  for (std::shared_ptr<Link>& link : links_) {
    if (link->security() != security_)
      link = std::make_shared<Link>(link->address(), options_, security_, link->lookup_time);
  }
}

const std::shared_ptr<Link>& NodeChannels::next(TimePoint now) {
  if (next_ == links_.size()) next_ = 0;
  return usable(links_[next_++], now);
}

const std::shared_ptr<Link>& NodeChannels::usable(std::shared_ptr<Link>& link, TimePoint now) {
  const bool outdated = link->security() != security_ && !link->connected();
  if (outdated || link->check_stuck(now))
    link = std::make_shared<Link>(link->address(), options_, security_, link->lookup_time);
  return link;
}

}  // namespace norikv::transport
