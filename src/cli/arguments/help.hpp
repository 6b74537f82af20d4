#pragma once

// The longer texts of --help.
namespace norikv::cli::help {

inline constexpr const char* program =
    R"(Talks to a NoriKV cluster from a shell, and serves one for tests (`norikv serve`).)";

inline constexpr const char* program_more =
    R"(--url, --nodes, --shards, --timeout and --json may appear before or after the command.
A key or value that begins with a dash goes after `--`: norikv put -- -key -value
TIME is a number and its unit: 500ms, 30s, 2m, 12h, 7d.
--shards auto runs count-shards first, which takes seconds and can create shards.
The other options override the parts of a URL. With a URL the number of shards is found while the
command works, unless the URL pins it with shards=N.

Environment (options take precedence; empty = not set):
  NORIKV_URL      URL as --url; it replaces NORIKV_NODES and NORIKV_SHARDS
  NORIKV_NODES    HOST:PORT,... as --nodes
  NORIKV_SHARDS   N as --shards, also for `serve`
  NORIKV_TOKEN    TEXT as --token

Exit codes:
  0  done
  1  the key does not exist, --if-version did not match, or `status` found a problem
  2  wrong usage: nothing was sent
  3  no node can be reached, or the time ran out
  4  any other error
On failure, one line on stderr says what to do, unless `status` printed the problems to stdout (1)
or the reader closed stdout (4). With --json the line is an object with "error", "message" and
"exit_code", and "cause" if one is known. JSON gives bytes that are not UTF-8 in base64, in a field
whose name ends in _base64: "value_base64" instead of "value".)";

inline constexpr const char* put_more = R"(Prints the new version as TERM:INDEX.
--json: {"key":"k","version":"0:7"}

--if-version takes the version from `get --json`. NoriKV 0.1.0 compares and writes in two steps:
two such writes at the same time can both succeed.

--ttl: NoriKV 0.1.0 forgets times to live at every flush, about every 30 s on an active shard; the
value then stays. A value that does expire can uncover an older value of its key.)";

inline constexpr const char* get_more = R"(Writes the value as it is, with a newline only if stdout is a terminal.
A missing key: exit code 1 and nothing on stdout.
--json: {"key":"k","value":"v","version":"0:7"})";

inline constexpr const char* del_more =
    R"(Prints nothing. Removing a missing key succeeds: the server reports no difference.
--json: {"key":"k","version":"0:8"})";

inline constexpr const char* status_more =
    R"(Prints for each node its health, the round trip of a read and the number of shards it leads, then
the shards without a leader, how many nodes have each shard, the members that the nodes report, and
what to do about each problem. Exit code 1: there is a problem. It creates no shards, except with
--shards auto. Shards that do not exist on any node yet are "unused".

--watch repeats this: on a terminal every second in place, elsewhere after each change.
--json: {"well":false,"nodes":[{"address":"a:1","health":"up","round_trip_us":312,"leads":[0,3]}],
"without_leader":[2],"unused":1020,"problems":["..."],"copies":[{"nodes":1,"shards":[0,2,3]}],
"members":[{"id","address","state","reported_by":["a:1"]}]}; null = not known)";

inline constexpr const char* watch_more =
    R"(Prints one line per event until SIGINT or SIGTERM, then exits with 0. The first line is the current
state: the nodes and the known leaders.
--json: {"event":"replay"|"change","generation":1,"cause":"...","nodes":[{"address","id","role",
"health"}],"leaders":[{"shard":0,"before":null,"after":"127.0.0.1:7447","source":"view"}]}; a
replay has all known leaders, a change those that changed. A member's line adds {"event":"member",
"change":"joined"|"suspected"|"failed"|"recovered"|"left","member":{"id","address","state",
"reported_by"}}. Warnings go to stderr.)";

inline constexpr const char* count_shards_more =
    R"(Reads a few keys, and sees which shards the server lists afterwards. That takes some seconds, and can
create shards of 256 MiB each: at most 4 if the number is a power of two. To do it only once:
  export NORIKV_SHARDS=$(norikv count-shards)
--json: {"shards":1024})";

inline constexpr const char* serve_more = R"(Serves an empty cluster in memory, on 127.0.0.1, until SIGINT or SIGTERM.
Prints `listening 127.0.0.1:PORT` per node once all of them listen.
--json: {"listening":"127.0.0.1:7447"}

Profiles:
  norikv      like NoriKV 0.1.0: a shard elects its leader at its first request, some
              overlapping writes of one shard get lost, nodes do not replicate
  replicated  one leader per shard, every node has all data, compare-and-swap is atomic)";

inline constexpr const char* shard_more = R"(Prints `KEY HASH SHARD` per key; contacts no server.
--json: {"key":"k","hash":"123","shard":4}, with --hex "key_hex"; the hash is a string because
it does not fit into the numbers of many JSON readers.)";

inline constexpr const char* bench_more =
    R"(Stores its keys, with a TTL of --time plus one hour, then repeats one operation and prints the
throughput, latency quantiles and a histogram. SIGINT ends it early. NoriKV 0.1.0 forgets the TTL
at its next flush, so the keys stay.

Without --rate, each completed operation starts the next. With --rate, operations start on schedule,
at most --in-flight at a time; latency counts from the scheduled time, so it includes queueing.
Operations due within 0.25 ms start together. Failures are counted but excluded from the latencies.
--transport, --writes-per-shard and --timeout set the corresponding fields of ClientOptions.
--json: {"op","in_flight","rate","value_bytes","keys","transport","seconds","operations",
"ops_per_s","cpu_us_per_op","not_started","missing","failed","errors":{"unavailable":1},"p50_us",
"p90_us","p99_us","p999_us","max_us"})";

}  // namespace norikv::cli::help
