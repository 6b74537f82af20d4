#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "cli/arguments/arguments.hpp"
#include "cli/arguments/parse.hpp"
#include "cli/arguments/shield.hpp"

// Options and parsing helpers shared by the subcommands.
namespace norikv::cli {

/// Thrown while parsing an invalid command line, like CLI11's own errors. `parse_arguments` converts it to a Failure.
struct UsageError {
  std::string message;
};

template <class T>
T checked(std::string_view source, Parsed<T> parsed) {
  if (!parsed) throw UsageError{fmt::format("{}: {}", source, parsed.error())};
  return std::move(*parsed);
}

/// Adds an option or positional argument whose raw text is read with `given`, bypassing CLI11's conversions.
CLI::Option* add_text(CLI::App& app, const std::string& name, const char* type, const std::string& help);
CLI::Option* add_flag(CLI::App& app, const std::string& name, const std::string& help);

[[nodiscard]] bool is_given(const CLI::Option* option);
[[nodiscard]] std::optional<std::string> given(const CLI::Option* option);

/// The options of the program itself, and of most commands. Null where a command does not have one.
struct SharedOptions {
  const CLI::Option* url = nullptr;
  const CLI::Option* nodes = nullptr;
  const CLI::Option* shards = nullptr;
  const CLI::Option* timeout = nullptr;
  const CLI::Option* json = nullptr;
  const CLI::Option* no_progress = nullptr;
  const CLI::Option* tls = nullptr;
  const CLI::Option* tls_ca = nullptr;
  const CLI::Option* tls_cert = nullptr;
  const CLI::Option* tls_key = nullptr;
  const CLI::Option* tls_server_name = nullptr;
  const CLI::Option* token = nullptr;
  const CLI::Option* token_file = nullptr;
  const CLI::Option* token_in_plaintext = nullptr;

  void add_url(CLI::App& app);
  /// Adds --url too.
  void add_nodes(CLI::App& app);
  void add_shards(CLI::App& app);
  void add_timeout(CLI::App& app, const char* help = "How long to try, retries included [5s]");
  void add_json(CLI::App& app);
  void add_no_progress(CLI::App& app);
  void add_security(CLI::App& app);
  /// Whether any TLS or token option is given.
  [[nodiscard]] bool asks_for_security() const;
  /// Adds all shared options to `app`.
  static SharedOptions all(CLI::App& app);
};

/// Whether a command uses the user's keys, to which a URL's key prefix applies.
enum class KeyUse : std::uint8_t { prefixed, none };

/// Resolves shared options. In order of precedence: after the subcommand, before it, environment variable, default.
/// A URL takes the place of the variables and the defaults.
class Settings {
 public:
  Settings(const SharedOptions& program, const Environment& environment)
      : program_(program), environment_(environment) {}

  [[nodiscard]] std::optional<std::uint32_t> shards(const SharedOptions& own) const;
  /// `timeout` is the default of a command that gives --timeout a meaning of its own; it overrides that of the URL.
  [[nodiscard]] Target target(const SharedOptions& own, KeyUse keys = KeyUse::prefixed,
                              std::optional<Duration> timeout = {}) const;
  /// What `shard` needs: the number of shards and the key prefix.
  [[nodiscard]] Shard placement(const SharedOptions& own) const;
  [[nodiscard]] const SharedOptions& program() const { return program_; }

 private:
  struct Found {
    std::string source;
    std::string text;
  };
  [[nodiscard]] std::optional<Found> url(const SharedOptions& own, KeyUse keys) const;
  void secure(Target& target, const SharedOptions& own) const;
  [[nodiscard]] std::optional<Found> look_up(const CLI::Option* own, const CLI::Option* program, const char* name,
                                             const char* variable) const;

  const SharedOptions& program_;
  const Environment& environment_;
};

}  // namespace norikv::cli
