// One of several programs that write to one server at the same time, for writers.py.
//
//   writer put COUNT NAME     keys NAME:0 and up, `--together` of them in flight; after a line on the standard input it
//                             looks which of those that succeeded are lost
//   writer update COUNT NAME  raises the number in the key `counter`, each value with NAME in it (`--plain`: without)
//   writer fight CLIENTS SECONDS  so many clients raise that number at the same time, as often as they can
//   writer counter            the number in the key `counter`
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include <norikv/norikv.hpp>

#include <uv.h>

using namespace std::chrono_literals;

namespace {

struct Arguments {
  std::vector<std::string> words;
  norikv::ClientOptions options;
  int together = 1;
  bool plain = false;
};

Arguments parse(int count, char** texts) {
  Arguments arguments;
  arguments.options.total_shards = 4;
  for (int i = 1; i < count; ++i) {
    const std::string_view text = texts[i];
    const auto value = [&] { return std::string{texts[++i]}; };
    if (text == "--nodes") {
      arguments.options.nodes = {value()};
    } else if (text == "--shards") {
      arguments.options.total_shards = static_cast<std::uint32_t>(std::stoul(value()));
    } else if (text == "--together") {
      arguments.together = std::stoi(value());
    } else if (text == "--plain") {
      arguments.plain = true;
    } else if (text == "--ordered") {
      arguments.options.writes.in_flight_per_shard = 1;
    } else if (text == "--unconfirmed") {
      arguments.options.writes.confirm = norikv::Confirm::never;
    } else if (text == "--h2") {
      arguments.options.connection.transport = norikv::TransportKind::h2;
    } else {
      arguments.words.emplace_back(text);
    }
  }
  return arguments;
}

/// Many clients on one loop that change one key until their time is over.
class Crowd {
 public:
  explicit Crowd(const Arguments& arguments)
      : end_(std::chrono::steady_clock::now() + std::chrono::seconds{std::stoi(arguments.words.at(2))}),
        timeout_(arguments.options.timeout) {
    const int count = std::stoi(arguments.words.at(1));
    for (int i = 0; i < count; ++i)
      clients_.push_back(norikv::Client::create(uv_default_loop(), arguments.options).value());
  }

  bool run() {
    for (std::size_t i = 0; i < clients_.size(); ++i) update(i);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    const std::chrono::duration<double> over = std::chrono::steady_clock::now() - end_;
    std::printf("succeeded %d unsure %d failed %d late %.3f\n", succeeded_, unsure_, failed_, over.count());
    for (norikv::Client& client : clients_) client.close();
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    return failed_ == 0;
  }

 private:
  void update(std::size_t client) {
    if (std::chrono::steady_clock::now() >= end_) return;
    const auto raise = [client](const std::optional<norikv::Entry>& entry) {
      const int number = (entry ? std::atoi(entry->value.c_str()) : 0) + 1;
      return norikv::Change::store(std::to_string(number) + " by " + std::to_string(client));
    };
    const norikv::TimePoint deadline = std::min(end_, std::chrono::steady_clock::now() + timeout_);
    clients_[client].update(
        "counter", {.deadline = deadline}, raise,
        [this, client, deadline](const norikv::Result<norikv::Updated>& updated) {
          // Whose turn never came runs out of time. Shortly before, a read that the server fails is not tried again.
          const bool at_end = std::chrono::steady_clock::now() >= deadline - 250ms;
          // An update reports its last conflict if it has no time for another round.
          const bool has_no_round_left = !updated && updated.error().code == norikv::ErrorCode::precondition_failed &&
                                         std::chrono::steady_clock::now() >= deadline - 1s;
          const bool in_time =
              updated || (updated.error().code != norikv::ErrorCode::deadline_exceeded &&
                          updated.error().code != norikv::ErrorCode::overloaded && !has_no_round_left &&
                          !(at_end && updated.error().code == norikv::ErrorCode::server_error));
          ++(updated ? succeeded_ : updated.error().maybe_applied ? unsure_ : in_time ? failed_ : late_);
          if (!updated && !updated.error().maybe_applied && in_time)
            std::fprintf(stderr, "%s\n", updated.error().describe().c_str());
          update(client);
        });
  }

  const std::chrono::steady_clock::time_point end_;
  const norikv::Duration timeout_;
  std::vector<norikv::Client> clients_;
  int succeeded_ = 0, unsure_ = 0, failed_ = 0, late_ = 0;
};

class Writer {
 public:
  Writer(norikv::Client& client, const Arguments& arguments) : client_(client), arguments_(arguments) {
    if (arguments.words.size() > 1) count_ = std::stoi(arguments.words[1]);
  }

  bool run() {
    const std::string& task = arguments_.words.at(0);
    if (task == "put") {
      for (int i = 0; i < arguments_.together; ++i) put();
    } else if (task == "update") {
      update();
    } else {
      client_.get("counter", [this](norikv::Result<std::optional<norikv::Entry>> found) {
        if (tell(found) && *found) succeeded_ = std::atoi((*found)->value.c_str());
      });
    }
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - start_;
    const norikv::Stats stats = client_.stats();
    std::printf("succeeded %d unsure %d failed %d repeated %llu rate %.3f\n", succeeded_, unsure_, failed_,
                static_cast<unsigned long long>(stats.lost_writes_repeated),
                (succeeded_ - arguments_.together) / seconds.count());
    std::fflush(stdout);
    if (task != "put" || std::getchar() == EOF) return failed_ == 0;
    for (const std::string& key : put_) check(key);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    std::printf("lost %d\n", lost_);
    return failed_ == 0 && lost_ == 0;
  }

 private:
  static constexpr norikv::Duration time_limit = 10min;

  template <class T>
  bool tell(const norikv::Result<T>& result) {
    if (result) return true;
    ++(result.error().maybe_applied ? unsure_ : failed_);
    std::fprintf(stderr, "%s\n", result.error().describe().c_str());
    return false;
  }

  void put() {
    if (next_ == count_) return;
    const std::string key = arguments_.words.at(2) + ":" + std::to_string(next_++);
    client_.put(key, "of " + key, {.timeout = time_limit}, [this, key](const norikv::Result<norikv::Written>& written) {
      if (tell(written)) {
        // The first ones look for the shards' leaders and for what the server is like.
        if (++succeeded_ == arguments_.together) start_ = std::chrono::steady_clock::now();
        put_.push_back(key);
      }
      put();
    });
  }

  void update() {
    if (next_ == count_) return;
    ++next_;
    const auto raise = [this](const std::optional<norikv::Entry>& entry) {
      const std::string number = std::to_string((entry ? std::atoi(entry->value.c_str()) : 0) + 1);
      return norikv::Change::store(arguments_.plain ? number : number + " by " + arguments_.words.at(2));
    };
    client_.update("counter", {.timeout = time_limit, .max_rounds = 1000}, raise,
                   [this](const norikv::Result<norikv::Updated>& updated) {
                     if (tell(updated)) ++succeeded_;
                     update();
                   });
  }

  void check(const std::string& key) {
    client_.get(key, {.timeout = 30s}, [this, &key](norikv::Result<std::optional<norikv::Entry>> found) {
      if (tell(found) && (!*found || (*found)->value != "of " + key)) ++lost_;
    });
  }

  norikv::Client& client_;
  const Arguments& arguments_;
  std::vector<std::string> put_;
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  int count_ = 0, next_ = 0, succeeded_ = 0, unsure_ = 0, failed_ = 0, lost_ = 0;
};

}  // namespace

int main(int count, char** texts) {
  const Arguments arguments = parse(count, texts);
  if (arguments.words.at(0) == "fight") return Crowd{arguments}.run() ? 0 : 1;
  auto client = norikv::Client::create(uv_default_loop(), arguments.options);
  if (!client) {
    std::fprintf(stderr, "%s\n", client.error().describe().c_str());
    return 2;
  }
  const bool fine = Writer{*client, arguments}.run();
  client->close();
  uv_run(uv_default_loop(), UV_RUN_DEFAULT);
  return fine ? 0 : 1;
}
