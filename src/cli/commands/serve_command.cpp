#include <unistd.h>

#include <array>
#include <csignal>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include <norikv/testing/cluster.hpp>

#include "cli/commands/commands.hpp"
#include "cli/commands/stop.hpp"
#include "cli/output/json.hpp"
#include "cli/output/output.hpp"
#include "util/file_name.hpp"

namespace norikv::cli {
namespace {

Failure start_failure(Error error) {
  if (error.code == ErrorCode::unavailable) {
    return {ExitCode::other, "port_taken",
            fmt::format("{} (choose another with --port, or --port 0 for any free port)", error.message)};
  }
  return client_failure(std::move(error), {});
}

Outcome<std::string> read_file(std::string_view option, const std::string& path) {
  if (path.empty()) return std::string{};
  std::ifstream file(path, std::ios::binary);
  std::string text{std::istreambuf_iterator<char>(file), {}};
  if (file && !text.empty()) return text;
  // The path of the key is not repeated, because it may be the key itself.
  const std::string name = option == "--tls-key" ? "the file" : util::certificate_file_name(path);
  return tl::unexpected(usage_failure(fmt::format("{}: can't read {}, or it is empty", option, name)));
}

/// Returns the cluster's configuration with the TLS files loaded.
Outcome<testing::ClusterConfig> secured(const Serve& serve) {
  testing::ClusterConfig config = serve.config;
  if (serve.tls_cert.empty()) return config;
  testing::ServerTls tls;
  for (const auto& [option, path, text] :
       {std::tuple{"--tls-cert", &serve.tls_cert, &tls.certificate}, std::tuple{"--tls-key", &serve.tls_key, &tls.key},
        std::tuple{"--tls-client-ca", &serve.tls_client_ca, &tls.client_ca}}) {
    auto read = read_file(option, *path);
    if (!read) return tl::unexpected(std::move(read.error()));
    *text = std::move(*read);
  }
  config.tls = std::move(tls);
  return config;
}

/// Sends SIGTERM to this process when stdin closes, as a pipe does when its writer exits or is killed.
void end_with_stdin() {
  std::thread{[] {
    std::array<char, 256> ignored{};
    while (::read(STDIN_FILENO, ignored.data(), ignored.size()) > 0) {
    }
    (void)::kill(::getpid(), SIGTERM);
  }}.detach();
}

}  // namespace

Outcome<void> run(const Serve& serve, Format format) {
  Stop stop;
  const auto config = secured(serve);
  if (!config) return tl::unexpected(config.error());
  auto cluster = testing::Cluster::start(*config);
  if (!cluster) return tl::unexpected(start_failure(std::move(cluster.error())));
  std::string lines;
  for (const std::string& address : cluster->addresses()) {
    lines += format == Format::json ? JsonObject{}.text("listening", address).str() : "listening " + address;
    lines += '\n';
  }
  if (auto written = write_stdout(lines); !written) return written;
  stop.listen();
  if (serve.until_stdin_closes) end_with_stdin();
  while (!stop.requested()) stop.wait();
  return {};
}

}  // namespace norikv::cli
