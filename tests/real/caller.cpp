// One client for the scripts of this folder, with default options unless the arguments NAME VALUE ... change them.
//
// Each line of input starts an operation: `ID get KEY`, `ID put KEY VALUE`, `ID remove KEY`, `ID append KEY TEXT`,
// `ID put_many PREFIX COUNT`, `ID remove_many PREFIX COUNT`, `ID count_stored PREFIX COUNT`, `ID breaker_opens`, `ID
// shards`, `ID streams`, `ID warnings`, `ID get_within KEY MILLISECONDS`, `ID cancel_gets`. Its end is a line `ID ok
// [VALUE]`, `ID failed ERROR` or, if a write may have been applied, `ID unknown ERROR`.
#include <algorithm>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include <norikv/norikv.hpp>
#include <norikv/url.hpp>

namespace {

norikv::ClientOptions options_from(std::map<std::string, std::string> given) {
  norikv::ClientOptions options{.total_shards = static_cast<std::uint32_t>(std::stoul(given.at("shards")))};
  std::istringstream nodes{given.at("node")};
  for (std::string node; std::getline(nodes, node, ',');) options.nodes.push_back(node);
  if (given.contains("url")) options = norikv::options_from_url(given["url"]).value();
  if (given["transport"] == "h2") options.connection.transport = norikv::TransportKind::h2;
  if (given.contains("seconds")) options.timeout = std::chrono::seconds{std::stoi(given["seconds"])};
  if (given["attempts"] == "patient") options.retry.attempt_timeout = options.timeout;
  if (given["writes"] == "pipelined") options.writes.combine = false;
  if (given["writes"] == "ordered") options.writes.in_flight_per_shard = 1;
  if (given["idempotency"] == "automatic") options.writes.automatic_idempotency_keys = true;
  if (given["confirm"] == "never") options.writes.confirm = norikv::Confirm::never;
  if (given.contains("ca")) {
    options.tls = norikv::TlsOptions{
        .ca = {.file = given["ca"]}, .certificate = {.file = given["certificate"]}, .key = {.file = given["key"]}};
  }
  if (given.contains("token")) {
    options.tokens.source = [token = given["token"]](norikv::TokenReason, const norikv::TokenReply& reply) {
      reply.succeed({.text = token});
    };
  }
  return options;
}

void succeed(const std::string& id, const std::string& value) { std::cout << id << " ok " << value << std::endl; }

void fail(const std::string& id, const norikv::Error& error) {
  std::string text = error.describe();
  std::replace(text.begin(), text.end(), '\n', ' ');
  std::cout << id << (error.maybe_applied ? " unknown " : " failed ") << text << std::endl;
}

std::string value_of(const std::optional<norikv::Entry>& entry) { return entry ? entry->value : ""; }

/// The keys are the prefix and a number; each is its own value.
void start_many(norikv::Client& client, const std::string& id, const std::string& verb, const std::string& prefix,
                int count) {
  std::vector<std::string> keys;
  std::vector<norikv::KeyValue> entries;
  for (int i = 0; i < count; ++i) {
    keys.push_back(prefix + std::to_string(i));
    entries.emplace_back(keys.back(), keys.back());
  }
  const auto on_end = [id](const norikv::BulkResult& result) {
    if (result)
      succeed(id, std::to_string(result.succeeded));
    else
      fail(id, result.error());
  };
  if (verb == "put_many") client.put_many(entries, on_end);
  if (verb == "remove_many") client.remove_many(keys, on_end);
  if (verb != "count_stored") return;
  client.get_many(keys, [id, keys](const auto& found) {
    int stored = 0;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (!found[i]) return fail(id, found[i].error());
      stored += value_of(*found[i]) == keys[i] ? 1 : 0;
    }
    succeed(id, std::to_string(stored));
  });
}

void start(norikv::Client& client, const std::string& line, const std::string& warnings,
           std::vector<norikv::Operation>& gets) {
  std::string id, verb, key, value;
  std::istringstream{line} >> id >> verb >> key >> value;
  const auto on_write = [id](const auto& result) {
    if (result)
      succeed(id, "");
    else
      fail(id, result.error());
  };
  const auto on_read = [id](const auto& found) {
    if (found)
      succeed(id, value_of(*found));
    else
      fail(id, found.error());
  };
  const auto append = [value](const auto& entry) { return norikv::Change::store(value_of(entry) + value); };
  if (verb == "get") gets.push_back(client.get(key, on_read));
  if (verb == "cancel_gets") {
    for (auto& get : gets) get.cancel();
    gets.clear();
    succeed(id, "");
  }
  if (verb == "get_within") client.get(key, {.timeout = std::chrono::milliseconds{std::stoi(value)}}, on_read);
  if (verb == "put") client.put(key, value, on_write);
  if (verb == "remove") client.remove(key, on_write);
  if (verb == "append") client.update(key, append, on_write);
  if (verb.ends_with("_many") || verb == "count_stored") start_many(client, id, verb, key, std::stoi(value));
  if (verb == "breaker_opens") succeed(id, std::to_string(client.stats().breaker_opens));
  if (verb == "shards") {
    const auto cluster = client.cluster();
    succeed(id, cluster->total_shards_in_doubt ? "in doubt" : std::to_string(cluster->total_shards));
  }
  if (verb == "streams") succeed(id, std::to_string(client.cluster()->nodes[0].incarnation));
  if (verb == "warnings") succeed(id, warnings);
}

}  // namespace

int main(int count, char** arguments) {
  std::map<std::string, std::string> given;
  for (int i = 1; i + 1 < count; i += 2) given[arguments[i]] = arguments[i + 1];
  std::string warnings;
  std::vector<norikv::Operation> gets;
  auto client = norikv::Client::create(options_from(given));
  if (!client) {
    std::cerr << client.error().describe() << '\n';
    return 2;
  }
  const auto subscription = client->warnings().subscribe(
      [&](const norikv::WarningEvent& event) { warnings.append(to_string(event.kind)).append(" "); });
  const auto members = client->members().subscribe([print = given["print"] == "members"](const auto& event) {
    if (print) std::cout << "member " << event.member.id << ' ' << to_string(event.change) << std::endl;
  });
  std::cin.tie(nullptr);  // only the loop's thread uses std::cout
  for (std::string line; std::getline(std::cin, line);) {
    static_cast<void>(client->post([&, line] { start(*client, line, warnings, gets); }));
  }
}
