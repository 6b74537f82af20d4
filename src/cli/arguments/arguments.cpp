#include "cli/arguments/arguments.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <norikv/version.hpp>

#include "cli/arguments/help.hpp"
#include "cli/arguments/options.hpp"
#include "cli/arguments/parse.hpp"
#include "cli/arguments/shield.hpp"
#include "cli/arguments/subcommand.hpp"
#include "cli/arguments/suggestion.hpp"

namespace norikv::cli {
namespace {

/// The limit of testing::Cluster.
constexpr std::uint32_t max_served_nodes = 64;
/// The default of the real server.
constexpr std::uint32_t default_served_shards = 1024;

Subcommand count_shards_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "count-shards", "Find the server's number of shards", help::count_shards_more);
  SharedOptions own;
  own.add_nodes(app);
  own.add_timeout(app, "How long to wait for a node; the search may take 60s [5s]");
  own.add_json(app);
  own.add_security(app);
  return {&app, own,
          [=](const Settings& settings) -> Command { return CountShards{settings.target(own, KeyUse::none)}; }};
}

Subcommand watch_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "watch", "Print changes of members, nodes and leaders", help::watch_more);
  SharedOptions own;
  own.add_nodes(app);
  own.add_shards(app);
  own.add_json(app);
  own.add_security(app);
  return {&app, own, [=](const Settings& settings) -> Command { return Watch{settings.target(own, KeyUse::none)}; }};
}

Subcommand status_entry(CLI::App& program) {
  // A new shard has a leader after 0.4 s, and the next topology view reports it within a second.
  constexpr auto timeout = std::chrono::seconds{2};
  CLI::App& app = add_command(program, "status", "Check whether the cluster is healthy", help::status_more);
  const CLI::Option* watch = add_flag(app, "--watch", "Repeat until SIGINT or SIGTERM");
  SharedOptions own;
  own.add_nodes(app);
  own.add_shards(app);
  own.add_timeout(app, "How long to wait for the cluster to become healthy [2s]");
  own.add_json(app);
  own.add_security(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            Status status{settings.target(own, KeyUse::none, timeout), is_given(watch)};
            status.target.base.key_prefix.clear();  // it would move the key that is read out of shard 0
            return status;
          }};
}

Subcommand serve_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "serve", "Serve a cluster in memory, for tests", help::serve_more);
  const CLI::Option* nodes = add_text(app, "--nodes", "N", "How many nodes [1]");
  const CLI::Option* port =
      add_text(app, "--port", "P", "First of the nodes' consecutive ports [7447]; 0: any free ports");
  const CLI::Option* profile = add_text(app, "--profile", "norikv|replicated", "How the cluster behaves [norikv]");
  const CLI::Option* delay =
      add_flag(app, "--commit-delay", "Writes take as long, and get lost as often, as on the real server");
  const CLI::Option* vectors = add_flag(app, "--vectors", "Serve the Vector service, which the real server lacks");
  const CLI::Option* cert = add_text(app, "--tls-cert", "FILE", "Serve TLS with this certificate");
  const CLI::Option* key = add_text(app, "--tls-key", "FILE", "The key of --tls-cert");
  const CLI::Option* client_ca =
      add_text(app, "--tls-client-ca", "FILE", "Accept only clients with a certificate of these authorities");
  const CLI::Option* token = add_text(app, "--token", "TEXT", "Require this token in every request");
  const CLI::Option* stdin_ends =
      add_flag(app, "--until-stdin-closes", "Exit when stdin closes, e.g. a pipe from the parent");
  SharedOptions own;
  own.shards = add_text(app, "--shards", "S", "How many shards [NORIKV_SHARDS; 1024]");
  own.add_json(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            if (is_given(settings.program().nodes)) {
              throw UsageError{"--nodes before serve names addresses: write serve --nodes N for a number of nodes"};
            }
            if (is_given(settings.program().url)) throw UsageError{"--url is for clients: serve takes --port"};
            if (settings.program().asks_for_security()) {
              throw UsageError{"--tls and --token before serve are for clients: write them after serve"};
            }
            testing::ClusterConfig config;
            config.total_shards = settings.shards(own).value_or(default_served_shards);
            config.port = 7447;
            if (is_given(vectors)) config.vectors = testing::VectorService::working;
            config.commit_delay = is_given(delay);
            if (config.commit_delay)
              config.write_loss = testing::WriteLoss::measured;
            else
              config.overlap_window = {};  // a lost write can be recognised only if commits take time
            if (const auto text = given(nodes))
              config.nodes = checked("--nodes", parse_number(*text, 1, max_served_nodes));
            if (const auto text = given(port)) {
              config.port = static_cast<std::uint16_t>(checked("--port", parse_number(*text, 0, 65'535)));
            }
            if (const auto text = given(profile)) config.profile = checked("--profile", parse_profile(*text));
            if (config.port != 0 && config.port + config.nodes - 1 > 65'535) {
              throw UsageError{
                  fmt::format("--port: {} nodes from port {} would exceed port 65535", config.nodes, config.port)};
            }
            if (is_given(cert) != is_given(key)) throw UsageError{"--tls-cert and --tls-key must be given together"};
            if (is_given(client_ca) && !is_given(cert))
              throw UsageError{"--tls-client-ca needs --tls-cert and --tls-key"};
            if (given(token) == "") throw UsageError{"--token: must not be empty"};
            if (const auto text = given(token)) {
              config.tokens = testing::RequiredTokens{{checked("--token", parse_token(*text))}};
            }
            return Serve{config, given(cert).value_or(""), given(key).value_or(""), given(client_ca).value_or(""),
                         is_given(stdin_ends)};
          }};
}

Subcommand shard_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "shard", "Print the shard of each key; contacts no server", help::shard_more);
  const CLI::Option* keys = add_keys(app, "Any bytes")->required();
  const CLI::Option* hex = add_flag(app, "--hex", "Keys are given as hex digits");
  SharedOptions own;
  own.add_url(app);
  own.add_shards(app);
  own.add_json(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            Shard shard = settings.placement(own);
            shard.hex = is_given(hex);
            for (const std::string& word : keys->results()) {
              const std::string key = unshield(word);
              shard.keys.push_back({key, shard.hex ? checked("--hex", parse_hex(key)) : key});
            }
            return shard;
          }};
}

const CLI::Option* add_allow_many(CLI::App& app) {
  return add_flag(app, "--allow-many", fmt::format("Open more than {} shards", max_shards_unasked));
}

Subcommand bench_entry(CLI::App& program) {
  CLI::App& app = add_command(program, "bench", "Measure a cluster's throughput and latency", help::bench_more);
  const CLI::Option* verb = add_text(app, "--op", "get|put", "The operation [get]");
  const CLI::Option* time = add_text(app, "--time", "TIME", "Duration of the measurement [10s]");
  const CLI::Option* in_flight = add_text(app, "--in-flight", "N", "Concurrent operations [64]");
  const CLI::Option* rate = add_text(app, "--rate", "R", "Start R operations per second (open loop)");
  const CLI::Option* size = add_text(app, "--value-bytes", "B", "Size of the values [100]");
  const CLI::Option* large = add_allow_large(app);
  const CLI::Option* keys = add_text(app, "--keys", "N", "How many keys [1000]");
  const CLI::Option* prefix = add_text(app, "--prefix", "TEXT", "Prefix of all keys [norikv-bench/]");
  const CLI::Option* transport =
      add_text(app, "--transport", "grpc|h2", fmt::format("grpc or h2 [{}]", to_string(default_transport())));
  const CLI::Option* writes =
      add_text(app, "--writes-per-shard", "N", "Concurrent writes per shard [256]; 0: no limit");
  const CLI::Option* repeatable = add_repeatable(app);
  const CLI::Option* many = add_allow_many(app);
  const SharedOptions own = SharedOptions::all(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            Bench bench{settings.target(own)};
            if (const TransportKind named = bench.target.base.connection.transport; named != TransportKind::automatic)
              bench.transport = named;
            const auto number = [](const CLI::Option* option, std::uint32_t& into, std::uint32_t least,
                                   std::uint32_t most) {
              if (const auto text = given(option)) {
                into = checked(option->get_name(), parse_number(*text, least, most));
              }
            };
            number(in_flight, bench.in_flight, 1, 100'000);
            number(size, bench.value_bytes, 0, max_value_size);
            number(keys, bench.keys, 1, 1'000'000);
            if (is_given(writes)) number(writes, bench.writes_per_shard.emplace(), 0, 100'000);
            if (is_given(rate)) number(rate, bench.rate.emplace(), 1, 1'000'000);
            if (const auto text = given(verb)) bench.verb = checked("--op", parse_verb(*text));
            if (const auto text = given(time)) bench.time = checked("--time", parse_duration(*text));
            if (const auto text = given(transport)) bench.transport = checked("--transport", parse_transport(*text));
            if (const auto text = given(prefix)) bench.prefix = *text;
            if (bench.prefix.size() > 1000) throw UsageError{"--prefix: is longer than 1000 bytes"};
            bench.repeatable = is_given(repeatable) || bench.target.base.writes.repeatable;
            bench.allow_many = is_given(many);
            bench.allow_large = is_given(large);
            const std::size_t longest_key = bench.prefix.size() + std::to_string(bench.keys - 1).size();
            if (const auto too_large = check_entry(longest_key + bench.value_bytes, bench.allow_large)) {
              throw UsageError{"--value-bytes: " + too_large->message};
            }
            return bench;
          }};
}

Subcommand warm_entry(CLI::App& program) {
  // As long as the client waits for one opening.
  constexpr auto timeout = std::chrono::minutes{15};
  CLI::App& app = add_command(program, "warm", "Wait for the server, and open each shard once", help::warm_more);
  const CLI::Option* many = add_allow_many(app);
  SharedOptions own;
  own.add_nodes(app);
  own.shards = add_text(app, "--shards", "N", "The number to open if the server sends no views [NORIKV_SHARDS]");
  own.add_timeout(app, "How long to wait for the server, and for each shard [15m]");
  own.add_json(app);
  own.add_no_progress(app);
  own.add_security(app);
  return {&app, own, [=](const Settings& settings) -> Command {
            Warm warm{settings.target(own, KeyUse::none, timeout), is_given(many)};
            warm.target.base.key_prefix.clear();  // it would move the keys that are read to other shards
            warm.target.base.fail_fast = false;   // its job is to wait
            return warm;
          }};
}

/// Says that `word` is not expected at a `place`. It may be a secret, so the message has its position instead, unless
/// it is close to an option of `app`.
std::string not_expected(const std::string& word, std::string_view place, const CLI::App& app,
                         const Shielded& shielded) {
  std::vector<std::string> options;
  for (const CLI::Option* option : app.get_options()) options.push_back(option->get_name());
  const std::string name = word.substr(0, word.find('='));
  const auto likely = name.starts_with("--") ? likely_name(name, options) : std::nullopt;
  if (likely == name) return fmt::format("{} is not expected {}; write it after the command", in_quotes(name), place);
  if (likely) return fmt::format("{} is not expected {}; did you mean {}?", in_quotes(name), place, *likely);
  const auto index = static_cast<std::size_t>(std::ranges::find(shielded.words, word) - shielded.words.begin());
  const std::string which =
      index < shielded.words.size() ? fmt::format("argument {}", shielded.positions[index]) : "an argument";
  const char* const hint =
      word.starts_with('-') ? "; it is no option there, and a key or value with a dash goes after --" : "";
  return fmt::format("{} is not expected {}{}", which, place, hint);
}

/// The CLI11 definition of the command line.
class Grammar {
 public:
  Grammar() {
    app_.require_subcommand(1);
    app_.footer(help::program_more);
    app_.set_version_flag("--version", fmt::format("norikv {}", version()), "Print the version and exit");
    program_ = SharedOptions::all(app_);
    for (const auto make :
         {put_entry, get_entry, del_entry, status_entry, watch_entry, serve_entry, shard_entry, bench_entry,
          count_shards_entry, import_entry, verify_entry, warm_entry, completion_entry, man_entry, help_entry}) {
      entries_.push_back(make(app_));
    }
  }

  Invocation parse(const std::vector<std::string>& arguments, const Environment& environment) {
    const Shielded shielded = shield(arguments, {"--url", "--nodes", "--shards", "--timeout", "--tls-ca", "--tls-cert",
                                                 "--tls-key", "--tls-server-name", "--token", "--token-file"});
    try {
      app_.parse(std::vector<std::string>{shielded.words.rbegin(), shielded.words.rend()});  // CLI11 reads from the end
    } catch (const CLI::CallForVersion& call) {
      return {false, Show{fmt::format("{}\n", call.what())}};
    } catch (const CLI::Success&) {
      return {false, Show{help_of(app_, shielded.command)}};
    } catch (const CLI::ConversionError&) {
      // CLI11 converts the value of no other option, and its message would repeat it.
      throw UsageError{"--version: this option takes no value"};
    } catch (const CLI::ParseError& error) {
      throw UsageError{usage_message(error, shielded)};
    }
    for (const Subcommand& entry : entries_) {
      if (!entry.app->parsed()) continue;
      return {is_given(program_.json) || is_given(entry.own.json), entry.take(Settings{program_, environment}),
              !is_given(program_.no_progress) && !is_given(entry.own.no_progress)};
    }
    throw UsageError{"no command"};  // unreachable because of require_subcommand
  }

 private:
  [[nodiscard]] std::string usage_message(const CLI::ParseError& error, const Shielded& shielded) const {
    const auto entry =
        std::ranges::find(entries_, shielded.command, [](const Subcommand& each) { return each.app->get_name(); });
    const std::vector<std::string> extra = app_.remaining(true);
    if (entry == entries_.end()) {
      if (extra.empty() || !extra.front().starts_with("--")) return no_command(app_, shielded.command);
      // What was taken for the command may be the secret value of this option.
      return fmt::format("{} (see norikv --help)", not_expected(extra.front(), "before the command", app_, shielded));
    }
    const CLI::App* const parsed = entry->app;
    const std::string where = fmt::format("see norikv {} --help", parsed->get_name());
    if (extra.empty()) return fmt::format("{}: {} ({})", parsed->get_name(), error.what(), where);
    return fmt::format("{}: {} ({})", parsed->get_name(), not_expected(extra.front(), "here", *parsed, shielded),
                       where);
  }

  CLI::App app_{help::program, "norikv"};
  SharedOptions program_;
  std::vector<Subcommand> entries_;
};

}  // namespace

CLI::App& add_command(CLI::App& program, const char* name, const char* what, const char* more) {
  CLI::App* const app = program.add_subcommand(name, what);
  app->footer(more);
  return *app;
}

const CLI::Option* add_allow_large(CLI::App& app) {
  return add_flag(app, "--allow-large",
                  fmt::format("Allow entries over {} bytes, if the server supports them", LimitOptions{}.entry_bytes));
}

const CLI::Option* add_repeatable(CLI::App& app) {
  return add_flag(app, "--repeatable", "Repeat after an unknown outcome; may undo another's newer write");
}

CLI::Option* add_keys(CLI::App& app, const char* help) {
  return add_text(app, "KEY", "", help)->expected(1, CLI::detail::expected_max_vector_size)->allow_extra_args();
}

Outcome<Invocation> parse_arguments(const std::vector<std::string>& arguments, const Environment& environment) {
  try {
    return Grammar{}.parse(arguments, environment);
  } catch (UsageError& error) {
    return tl::unexpected(usage_failure(std::move(error.message)));
  }
}

bool asks_for_json(const std::vector<std::string>& arguments) {
  const auto end = std::find(arguments.begin(), arguments.end(), "--");
  return std::find(arguments.begin(), end, "--json") != end;
}

}  // namespace norikv::cli
