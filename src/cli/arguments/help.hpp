#pragma once

// The longer texts of --help and of the man page. Running text is filled again. An indented line is an item of a list
// if it has two columns, and otherwise an example, which must fit into 79 columns.
namespace norikv::cli::help {

inline constexpr const char* program =
    R"(Talks to a NoriKV cluster from a shell, and serves one for tests (`norikv serve`).)";

inline constexpr const char* program_more =
    R"(--url, --nodes, --shards, --timeout and --json may appear before or after the command.
A key or value that begins with a dash goes after `--`:
  norikv put -- -key -value
TIME is a number and its unit: 500ms, 30s, 2m, 12h, 7d.

The other options override the parts of a URL, but --nodes replaces all of NORIKV_URL. It is
refused if that would drop a key prefix, TLS or a token. The number of shards is found while the
command works. A given number is a hint that is checked, unless the URL has pin_shards=true.)";

inline constexpr const char* examples = R"(  norikv serve &
  norikv put user:alice hello
  norikv get user:alice
  norikv import users.csv --key-field id --value-field profile
  norikv status --url norikv://db1:7447
  norikv help import)";

inline constexpr const char* environment = R"(  NORIKV_URL      URL as --url; it replaces NORIKV_NODES and NORIKV_SHARDS
  NORIKV_NODES    HOST:PORT,... as --nodes
  NORIKV_SHARDS   N as --shards, also for `serve`
  NORIKV_TOKEN    TEXT as --token
  TMPDIR          where `verify` and --failed keep the copy of a pipe
An option takes precedence over a variable. An empty variable counts as not set.)";

inline constexpr const char* exit_codes = R"(  0  done
  1  a key does not exist, a condition of `put` failed, or `status` or `verify` found a problem
  2  wrong usage or input: nothing was written
  3  no node can be reached, or the time ran out
  4  any other error, or a signal ended the work
On failure, one line on stderr says what to do, unless `status` printed the problems to stdout (1)
or the reader closed stdout (4). With --json the line is an object with "error", "message" and
"exit_code", and "cause" if one is known. JSON gives bytes that are not UTF-8 in base64, in a field
whose name ends in _base64: "value_base64" instead of "value".)";

inline constexpr const char* put_more = R"(Prints the new version as TERM:INDEX.
--json: {"key":"k","version":"0:7"}

After --, the VALUE - is refused, unless --literal or --stdin says what it means. In a script that
does not know its keys and values, write one of these:
  norikv put --literal -- "$key" "$value"
  norikv put --stdin -- "$key" < "$file"

With --allow-large, the value may have up to 1 MiB. NoriKV 0.1.0 accepts such an entry, but can't
open its shard after a restart.

--if-version takes the version from `get --json`. NoriKV 0.1.0 compares and writes in two steps:
such a write, or one with --if-absent, can overwrite what another program stores at the same moment.
It then tries to restore that value, fails, and says that it may have been applied.

--ttl is refused without --unenforced. NoriKV 0.1.0 forgets times to live at every flush, about
every 30 s on an active shard. The key then stays forever, or exists again after it has expired. A
value that does expire can uncover an older value of its key. To rely on an expiry, store it in the
value.

Examples:
  norikv put user:alice hello
  norikv put logo - < logo.png
  norikv put owner:job42 alice --if-absent)";

inline constexpr const char* get_more =
    R"(Writes the exact bytes of the value to a pipe or a file. A terminal gets a newline
after it, and \xNN for bytes that are not UTF-8 and for control characters other than tabs and newlines.
A missing key: exit code 1 and nothing on stdout.

With several keys, or --keys, it prints key, tab and value in one line per key, in their order, and
names each missing key on stderr. Keys and values have \xNN for backslashes, control characters and
bytes that are not UTF-8. Use --json for programs: `import` reads it without options.
--json: {"key":"k","value":"v","version":"0:7"}

--watch prints `current VALUE` or `missing`, then `created VALUE`, `updated VALUE` or `removed`,
until SIGINT or SIGTERM. It polls, so it can miss a value. An outage and its end go to stderr.
--json: {"event":"updated","key":"k","value":"v","version":"0:7"}; no value if the key is missing

Examples:
  norikv get user:alice
  norikv get --keys keys.txt --json > backup.jsonl
  norikv get config --watch)";

inline constexpr const char* del_more =
    R"(Prints nothing. Removing a missing key succeeds: the server reports no difference.
With --keys it prints a summary. A list that looks like a table or like JSON needs --format if
one of its cells is a stored key and none of its lines is. `norikv help import` describes the formats.
--json: {"key":"k","version":"0:8"}; with several keys or --keys {"removed":2,"seconds":0.2}

Examples:
  norikv del user:alice user:bob
  norikv del --keys users.csv --format csv --key-field id)";

inline constexpr const char* import_more =
    R"(A table needs a header with the columns key and value, or --key-field and --value-field, or
--no-header. A column or field whose name ends in _base64 is decoded, and so is the value of an entry
whose column or field base64 is true, unless you pass --base64 none. A JSON value that is no string is
stored as its source text. With --base64 a null value is empty, and so is a missing one if no other
field could be the value. Nothing is trimmed. Of equal keys the last wins.
A table whose quotes or backslashes are ambiguous needs --format.

Formats:
  csv          quotes enclose cells, as in RFC 4180
  tsv          the same with tabs
  raw-tsv      quotes and backslashes are text
  escaped-tsv  with \t, \n, \\ and \N (empty), as from PostgreSQL's COPY and jq's @tsv
  json         one object per entry, in lines or in an array
  json-map     one object whose names are the keys, as in {"host":"db1"}

A regular file is checked whole before anything is sent; a pipe is stored as it arrives. A row or
object may have 8 MiB, 16384 fields and 256 levels. A write with an unknown outcome is repeated.
An entry can fail if another program writes its key at the same time.
The file of --failed completes the load only if the error ends with "left to import".
Otherwise it lacks the rest of the input, or is still that of an earlier run: repeat the import.
--failed replaces only an empty file or one that it has written, which is as private as the input.
--json: {"stored":2,"seconds":0.2,"entries":2,"left":0}; "entries" not for a pipe, "left" with
--failed; with --dry-run only "entries"

Examples:
  norikv import users.csv --key-field id --value-field profile
  norikv import users.jsonl --key-field id --whole-record
  norikv import copy.txt --no-header --format escaped-tsv
  consul kv export | norikv import - --base64 value)";

inline constexpr const char* verify_more =
    R"(Reads files as `import` does. Prints `missing KEY` or `differs KEY`, and a summary on stderr. Exit
code 1: there is a difference. Keys that only the server has are not found. To repair:
  norikv verify --json data.csv | norikv import -
--json: {"key":"k","value":"as in the file","problem":"missing"|"differs","line":2}

Examples:
  norikv verify users.csv --key-field id --value-field profile
  norikv verify backup.jsonl --url norikv://db2:7447)";

inline constexpr const char* warm_more =
    R"(For start scripts: NoriKV 0.1.0 can lose data if two programs open a shard at the same moment, and
only this library, since 0.10, takes a lock for that. So run this before others can reach the server,
as docs/deployment.md shows. Each open shard reserves 256 MiB of the server's disk; the sum
is printed first, on stderr. It waits for all nodes, and writes nothing but the lock.

It finds the number of shards itself, reports a given number that differs, and ends when a topology
view lists all shards. If the server sends no views, it opens the given number, one at a time.
--json: {"open":4,"shards":4,"seconds":0.5}

Examples:
  norikv warm --nodes 127.0.0.1:7447)";

inline constexpr const char* completion_more = R"(The scripts are installed with the command. To load one by hand:
  bash  source <(norikv completion bash)
  zsh   source <(norikv completion zsh)
  fish  norikv completion fish | source

Examples:
  norikv completion zsh > ~/.zfunc/_norikv)";

inline constexpr const char* man_more = R"(The page is installed with the command, and can also be read without that.

Examples:
  norikv man | man -l -)";

inline constexpr const char* help_more = R"(`norikv COMMAND --help` prints the same.

Examples:
  norikv help import)";

inline constexpr const char* status_more =
    R"(Prints for each node its health, the round trip of a read and the number of shards it leads, then
the shards without a leader, how many nodes have each shard, the members that the nodes report, and
what to do about each problem. Exit code 1: there is a problem. It creates no shards.
Shards that no node has opened since its start are "not open". Unless the number of
shards is given or proven, it says how many there are at least, and counts only those.

--watch repeats this: on a terminal every second in place, elsewhere after each change.
--json: {"well":false,"nodes":[{"address":"a:1","health":"up","round_trip_us":312,"leads":[0,3]}],
"without_leader":[2],"unused":1020,"problems":["..."],"copies":[{"nodes":1,"shards":[0,2,3]}],
"members":[{"id","address","state","reported_by":["a:1"]}],"shards_unconfirmed":true};
null = not known. "well": there is no problem. "health": up, suspect, down or unknown. "unused": how
many shards are not open. "copies": the shards that so many nodes have. "least_shards" is added if
the number of shards is not known.

Examples:
  norikv status --nodes db1:7447,db2:7447)";

inline constexpr const char* watch_more =
    R"(Prints one line per event until SIGINT or SIGTERM, then exits with 0. The first line is the current
state: the nodes and the known leaders.
--json: {"event":"replay"|"change","generation":1,"cause":"...","nodes":[{"address","id","role",
"health"}],"leaders":[{"shard":0,"before":null,"after":"127.0.0.1:7447","source":"view"}]}; a
replay has all known leaders, a change those that changed. A member's line adds {"event":"member",
"change":"joined"|"suspected"|"failed"|"recovered"|"left","member":{"id","address","state",
"reported_by"}}. Warnings go to stderr.

Examples:
  norikv watch --url norikv://db1:7447 --json)";

inline constexpr const char* count_shards_more =
    R"(Reads a few keys, and sees which shards the server lists afterwards. That takes some seconds, and can
create shards of 256 MiB each: all of them if there are at most 32, and otherwise a few. The number
is recorded on the server, where other programs find it.
--json: {"shards":1024}

Examples:
  norikv count-shards --nodes db1:7447)";

inline constexpr const char* serve_more = R"(Serves an empty cluster in memory, on 127.0.0.1, until SIGINT or SIGTERM.
Prints `listening 127.0.0.1:PORT` per node once all of them listen.
--json: {"listening":"127.0.0.1:7447"}

Profiles:
  norikv      like NoriKV 0.1.0: a shard elects its leader at its first request, and nodes do not replicate
  replicated  one leader per shard, every node has all data, compare-and-swap is atomic
With the profile norikv and --commit-delay, some overlapping writes of one shard get lost.

Examples:
  norikv serve --nodes 3 --shards 16 --profile replicated)";

inline constexpr const char* shard_more =
    R"(Prints `KEY HASH SHARD` per key, with \xNN in the key as for `get` with several keys.
It contacts no server, so it needs the number of shards.
--json: {"key":"k","hash":"123","shard":4}, with --hex "key_hex"; the hash is a string because
it does not fit into the numbers of many JSON readers.

Examples:
  norikv shard --shards 4 user:alice)";

inline constexpr const char* bench_more =
    R"(Stores its keys, with a TTL of --time plus one hour, then repeats one operation and prints the
throughput, latency quantiles and a histogram. SIGINT ends it early. NoriKV 0.1.0 forgets the TTL
at its next flush, so the keys stay. Give each of several runs at the same time its own --prefix:
a put can fail if another program writes its key.

Each open shard reserves 256 MiB of the server's disk. Without --allow-many the keys are chosen so
that at most 64 shards are open, or only those that were and the few that counting the shards opens.

Without --rate, each completed operation starts the next. With --rate, operations start on schedule,
at most --in-flight at a time; latency counts from the scheduled time, so it includes queueing.
Operations due within 0.25 ms start together. Failures are counted but excluded from the latencies.
--transport, --writes-per-shard and --timeout set the corresponding fields of ClientOptions.
--json: {"op","in_flight","rate","value_bytes","keys","transport","seconds","operations",
"ops_per_s","cpu_us_per_op","not_started","missing","failed","errors":{"unavailable":1},"p50_us",
"p90_us","p99_us","p999_us","max_us"}

Examples:
  norikv bench --op put --time 30s --rate 200)";

}  // namespace norikv::cli::help
