#include <norikv/client.hpp>
#include <norikv/token_file.hpp>
#include <norikv/url.hpp>

#include <array>
#include <filesystem>
#include <system_error>
#include <utility>

#include "client/connections/tls.hpp"
#include "client/connections/transports.hpp"
#include "client/requests/validation.hpp"
#include "platform/errors.hpp"
#include "platform/files.hpp"
#include "url/parse.hpp"
#include "util/file_name.hpp"

// The public functions that take a URL: they add what depends on files and on this build.
namespace norikv {
namespace {

struct PemParameter {
  std::string_view name;
  std::string_view option;
  Pem TlsOptions::*pem;
};

constexpr std::array pem_parameters{PemParameter{"tls_ca", "TlsOptions::ca", &TlsOptions::ca},
                                    PemParameter{"tls_cert", "TlsOptions::certificate", &TlsOptions::certificate},
                                    PemParameter{"tls_key", "TlsOptions::key", &TlsOptions::key}};

/// The error of a URL for that of an option. The parser has checked all options but the content of these files.
Error of_url(Error error) {
  for (const PemParameter& parameter : pem_parameters) {
    if (error.option == parameter.option) error.message = url::about(parameter.name) + ": it " + error.problem;
  }
  return error;
}

/// Leaves the content to `Client::create` if there is a pipe or a device, which can be read only once.
std::optional<Error> check_files(const TlsOptions& tls) {
  bool can_read_twice = true;
  for (const PemParameter& parameter : pem_parameters) {
    const std::string& path = (tls.*parameter.pem).file;
    if (path.empty()) continue;
    if (const int error = platform::check_readable(path); error != 0) {
      const std::string name = parameter.pem == &TlsOptions::key ? "the file" : util::certificate_file_name(path);
      return client::invalid(url::about(parameter.name) + ": can't read " + name + ": " + platform::error_text(error));
    }
    std::error_code ignored;
    if (std::filesystem::is_other(platform::to_path(path), ignored)) can_read_twice = false;
  }
  if (!can_read_twice) return std::nullopt;
  const Result<core::TlsMaterial> loaded = client::load_given(tls);
  return loaded ? std::nullopt : std::optional{of_url(loaded.error())};
}

}  // namespace

Result<ClientOptions> options_from_url(UrlText url) {
  auto settings = url::parse(url.view());
  if (!settings) return tl::make_unexpected(client::invalid(settings.error()));
  ClientOptions& options = settings->options;
  const TransportKind transport = options.connection.transport;
  if (transport != TransportKind::automatic && client::transport_maker(transport) == nullptr) {
    return tl::make_unexpected(client::invalid(url::about("transport") + ": this build of norikv has no " +
                                               std::string{to_string(transport)} + " transport"));
  }
  if (std::optional<Error> error = options.tls ? check_files(*options.tls) : std::nullopt)
    return tl::make_unexpected(std::move(*error));
  if (!settings->token_file.empty()) {
    Result<TokenSource> source =
        token_from_file(settings->token_file, {.wait = options.timeout, .name = url::about("token_file")});
    if (!source) return tl::make_unexpected(client::invalid(source.error().message));
    options.tokens.source = std::move(*source);
  }
  return std::move(options);
}

Result<Client> Client::from_url(uv_loop_s* loop, UrlText url) {
  Result<ClientOptions> options = options_from_url(url);
  if (!options) return tl::make_unexpected(std::move(options.error()));
  return create(loop, std::move(*options)).map_error(of_url);
}

Result<Client> Client::from_url(UrlText url) {
  Result<ClientOptions> options = options_from_url(url);
  if (!options) return tl::make_unexpected(std::move(options.error()));
  return create(std::move(*options)).map_error(of_url);
}

}  // namespace norikv
