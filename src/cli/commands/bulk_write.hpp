#pragma once

#include <norikv/client.hpp>

#include "cli/commands/record_source.hpp"
#include "cli/commands/work.hpp"

namespace norikv::cli {

enum class Write : std::uint8_t { put, remove };

struct WriteReport {
  BulkResult result;
  Outcome<void> outcome;  ///< Why not everything was written: a signal, the source's failure, or the client's.
  /// The server has lost entries that `result` counts as succeeded. `outcome` then has the advice.
  bool has_lost_writes = false;
};

/// One `put_many` or `remove_many` of all that `source` gives, with a progress bar. A stop signal cancels it.
[[nodiscard]] WriteReport write_all(Client& client, const Target& target, Write write, BulkOptions options,
                                    RecordSource& source, Work& work);

}  // namespace norikv::cli
