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
As a value or a file, - reads stdin, but it is refused after `--`. A file named - is ./-.
TIME is a number and its unit: 500ms, 30s, 2m, 12h, 7d.

The other options override the parts of a URL, but --nodes replaces all of NORIKV_URL. It is
refused if that would drop a key prefix, TLS or a token. The number of shards is found while the
command works. A given number is a hint that is checked, unless the URL has pin_shards=true.
`status` and `warm` ignore a URL's timeout and key prefix, and `warm` its fail_fast. A URL's
repeatable=true acts as --repeatable, except for a `put` with a condition or an idempotency key.

A command prints its result, and then waits for the shards that it has begun to open, even after
SIGINT or SIGTERM. Only a second signal ends it sooner, which can damage a shard.

Long work shows its progress on stderr if that is a terminal, but `get` and `verify` show none if
their output goes into a pipe. The commands for many keys, `warm` and `bench` print each kind of
the client's warnings once.)";

inline constexpr const char* examples = R"(  norikv serve &
  norikv put user:alice hello
  norikv get user:alice
  norikv import users.csv --key-field id --value-field profile
  norikv status --url norikv://db1:7447
  norikv help import)";

inline constexpr const char* environment = R"(  NORIKV_URL      URL as --url; with a URL, NORIKV_SHARDS is ignored
  NORIKV_NODES    HOST:PORT,... as --nodes
  NORIKV_SHARDS   N as --shards, also for `serve`
  NORIKV_TOKEN    TEXT as --token
  TMPDIR          where `verify` and --failed keep the copy of a pipe
An option takes precedence over a variable. An empty variable counts as not set. Do not give
both --url and --nodes. If you give neither, set at most one of NORIKV_URL and NORIKV_NODES.)";

inline constexpr const char* exit_codes = R"(  0  done
  1  a key does not exist, a condition of `put` failed, or `status` or `verify` found a problem
  2  wrong usage or input: nothing was written
  3  no node can be reached, or the time ran out
  4  any other error, or a signal ended the work
On failure, the last line on stderr says what to do. With --json the line is an object with "error",
"message" and "exit_code", "cause" if one is known, and "maybe_applied":true if the write of a single
key may have been applied. JSON gives bytes that are not UTF-8 in base64, in a field whose name ends
in _base64: "value_base64" instead of "value".

There are three exceptions. `status` prints its problems to stdout. With code 1, `verify` and
`get --keys` end with their summary. If the reader closes stdout, the command ends without a
message: with 0 for `watch` and --watch, and otherwise with 4.)";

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
bytes that are not UTF-8. Use --json for programs: `import` reads it without options. The lines
need `import --no-header --format escaped-tsv`, and --encoding bytes for binary data. Only JSON can
hold the empty key. `norikv help del` describes the file of --keys.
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
With --keys it prints a summary.
--json: {"key":"k","version":"0:8"}; with several keys or --keys {"removed":2,"seconds":0.2}

The file of --keys has one key on each line. White space around a key is part of it, and a note names
the first such line. With --format, the keys come from a table or JSON, as in `norikv help import`.

Without --format, each whole row would count as a key, and nothing would be removed. So `del` and
`get` refuse a file that begins with a JSON object or array, or with a header that names key. They
print a note for any other list that looks like a table or like JSON and whose lines are not stored
keys. `del` refuses such a list if one of its cells is a stored key, and may hold all of a pipe in
memory for that check.

Examples:
  norikv del user:alice user:bob
  norikv del --keys users.csv --format csv --key-field id)";

inline constexpr const char* import_more =
    R"(Each row or object is one entry. A table needs a header with the columns key and value, or
--key-field and --value-field, or --no-header, with which the columns 1 and 2 are the default. Nothing
is trimmed or converted, and a JSON value that is no string is stored as its source text. Of equal
keys the last wins. An input without entries is no error.

A regular file is checked whole before anything is sent; a pipe is stored as it arrives. A file may
have any size, and so may the object of json-map. A row or any other object may have 8 MiB, 16384
fields and 256 levels. The format, the delimiter (comma, semicolon, | or tab), line ends, byte-order
marks and UTF-16 are recognised. Empty rows, and a title above the header, are skipped. Pass
--line-end lf if unquoted cells contain carriage returns, as from pandas.

Formats:
  csv          quotes enclose cells, as in RFC 4180
  tsv          the same with tabs
  raw-tsv      quotes and backslashes are text, as from sqlite3 and psql -A
  escaped-tsv  with backslash escapes, as from PostgreSQL's COPY, ClickHouse and jq's @tsv
  json         one object per entry, in lines or in an array
  json-map     one object whose names are the keys, as in {"host":"db1"}
escaped-tsv decodes \\, \', \t, \n, \r, \b, \f, \v, \0 and \xNN, and stores NULL (\N) as an empty value.

Programs disagree about quotes and backslashes in tables whose delimiter is no comma or semicolon.
Unless its header has quotes, such a table needs --format if a cell is in quotes, or if a key or value
has a backslash and every backslash in the table could be an escape. A pipe is stored up to that
line, and only its next 8 MiB can show that its backslashes are text. With --no-header, pass
--delimiter if several delimiters could split the first row, and --format if that row begins like
JSON, or is sep= and a tab.

A column or field whose name ends in _base64 is always decoded. So is the value of an entry whose
column or field base64 is true, t, yes or 1, as from Workers KV. Exports of Consul and etcd need
--base64 value or --base64 both, which refuse a file in which that mark is false. Pass --base64 none
for text that only looks like such an export, or whose field base64 is no mark. If values are in
base64, a null or missing one is empty. But a missing one is refused if another field could be the
value, because it holds an object, an array, or text other than an integer. Name it with --value-field.

A write with an unknown outcome is repeated. An entry can fail with the cause concurrent_write if
another program writes its key at the same time; the other entries are stored, and the exit code is 4.
With repeatable=true in the URL such an entry is sent again, even if that overwrites a newer value.
With confirm=never the server can lose writes, and the exit code is 4 only if the command notices
that. Run `verify` after such an import, and repeat such a `del`.

After an error or a signal, --failed saves the entries that are not known to be stored, as JSON Lines.
Import that file to complete the load. If it would not do so, as after a malformed input, it keeps its
old entries and gets a line that makes `import` refuse it. The file needs none of the options that
described the input. Do not reformat it or join it with others. --failed replaces only an empty file
or one that it has written. It makes the file as private as the input, and needs to write its folder.

An import warns once if it opens shards and more than 64 are then open, unless the server sends no
topology views.
--json: {"stored":2,"seconds":0.2,"entries":2,"left":0}; "entries" not for a pipe, "left" with
--failed; with --dry-run only "entries"

Examples:
  norikv import users.csv --key-field id --value-field profile
  norikv import users.jsonl --key-field id --whole-record
  norikv import copy.txt --no-header --format escaped-tsv
  consul kv export | norikv import - --base64 value)";

inline constexpr const char* verify_more =
    R"(Reads files as `import` does. Prints `missing KEY` or `differs KEY`, and a summary on stderr. Exit
code 1: there is a difference. Keys that only the server has are not found. It needs 12 bytes
of memory for each entry. To repair:
  norikv verify --json data.csv | norikv import -
--json: {"key":"k","value":"as in the file","problem":"missing"|"differs","line":2}

Examples:
  norikv verify users.csv --key-field id --value-field profile
  norikv verify backup.jsonl --url norikv://db2:7447)";

inline constexpr const char* warm_more =
    R"(For start scripts: NoriKV 0.1.0 can lose data if two programs open a shard at the same moment, and
only this library takes a lock for that. So run this before others can reach the server,
as docs/deployment.md shows. Each open shard reserves 256 MiB of the server's disk; the sum
is printed first, on stderr. It waits for all nodes, and writes nothing but the lock.

It finds the number of shards itself, reports a given number that differs, and ends when a topology
view lists all shards. If no view arrives within 5 s, as behind a proxy that blocks them, it opens
the given number, one at a time.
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
shards is given or proven, it says how many there are at least, and counts only those. A given number
is unconfirmed until the last shard is open. Only `count-shards` always detects one that is too small.

A problem is, for example, a node that is down, a shard without a leader, or a shard that only one of
several nodes has. A shard that is not open is no problem. Nor is a failed member that is not among your
nodes, because the server never forgets a member. Exit code 3: no node can be reached.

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
state: the nodes and the known leaders. On macOS it may notice that its terminal or socket has closed
only when it prints the next line.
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
With the profile norikv and --commit-delay, some overlapping writes of one shard get lost. If several
programs change the same keys, add --commit-delay or --profile replicated.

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
That count takes a few seconds. Without topology views, the keys are in the first 64 shards.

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
