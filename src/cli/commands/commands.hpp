#pragma once

#include "cli/arguments/invocation.hpp"
#include "cli/output/failure.hpp"

// The subcommands. Each blocks until it is done and writes its result to stdout.
namespace norikv::cli {

/// How results are printed.
enum class Format : bool { text, json };

[[nodiscard]] Outcome<void> run(const Put& put, Format format);
[[nodiscard]] Outcome<void> run(const Get& get, Format format);
[[nodiscard]] Outcome<void> run(const Del& del, Format format);
[[nodiscard]] Outcome<void> run(const GetMany& get, Format format);
[[nodiscard]] Outcome<void> run(const DelMany& del, Format format);
[[nodiscard]] Outcome<void> run(const WatchKey& watch, Format format);
[[nodiscard]] Outcome<void> run(const Import& import, Format format);
[[nodiscard]] Outcome<void> run(const Verify& verify, Format format);
[[nodiscard]] Outcome<void> run(const Warm& warm, Format format);
[[nodiscard]] Outcome<void> run(const Watch& watch, Format format);
[[nodiscard]] Outcome<void> run(const Status& status, Format format);
[[nodiscard]] Outcome<void> run(const Serve& serve, Format format);
[[nodiscard]] Outcome<void> run(const Shard& shard, Format format);
[[nodiscard]] Outcome<void> run(const CountShards& count, Format format);
[[nodiscard]] Outcome<void> run(const Bench& bench, Format format);
[[nodiscard]] Outcome<void> run(const Show& show, Format format);

}  // namespace norikv::cli
