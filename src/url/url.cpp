#include <norikv/client.hpp>
#include <norikv/detail/option_names.hpp>
#include <norikv/token_file.hpp>
#include <norikv/url.hpp>

#include <array>
#include <utility>

#include "client/client_core.hpp"
#include "client/connections/transports.hpp"
#include "client/requests/validation.hpp"
#include "platform/errors.hpp"
#include "platform/files.hpp"
#include "url/parse.hpp"

// The public functions that take a URL: they add what depends on files and on this build.
namespace norikv {
namespace {

struct PemParameter {
  std::string_view name;
  Pem TlsOptions::*pem;
};

constexpr std::array pem_parameters{PemParameter{"tls_ca", &TlsOptions::ca},
                                    PemParameter{"tls_cert", &TlsOptions::certificate},
                                    PemParameter{"tls_key", &TlsOptions::key}};

/// Does not open the files, because a pipe can be read only once.
std::optional<Error> check_readable(const TlsOptions& tls) {
  for (const PemParameter& parameter : pem_parameters) {
    const std::string& path = (tls.*parameter.pem).file;
    const int error = path.empty() ? 0 : platform::check_readable(path);
    if (error == 0) continue;
    return client::invalid(url::about(parameter.name) + ": can't read the file: " + platform::error_text(error));
  }
  return std::nullopt;
}

/// Words an error of `Client::create`, which checks the content of the files, like the other errors of a URL.
Error with_parameter_names(Error error) {
  const detail::OptionName* const first = detail::option_at(error.message);
  if (first != nullptr && !first->parameter.empty())
    error.message.replace(0, first->cpp.size(), url::about(first->parameter) + ": it");
  error.message = detail::with_option_names(error.message, detail::FrontEnd::url);
  return error;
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
  if (std::optional<Error> error = options.tls ? check_readable(*options.tls) : std::nullopt)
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
  Result<Client> client = create(loop, std::move(*options)).map_error(with_parameter_names);
  if (client) client->core()->use_url_names();
  return client;
}

Result<Client> Client::from_url(UrlText url) {
  Result<ClientOptions> options = options_from_url(url);
  if (!options) return tl::make_unexpected(std::move(options.error()));
  Result<Client> client = create(std::move(*options)).map_error(with_parameter_names);
  if (client) client->core()->use_url_names();
  return client;
}

}  // namespace norikv
