#pragma once

#include <functional>
#include <optional>

#include <norikv/client.hpp>

#include "cli/commands/record_source.hpp"
#include "cli/commands/work.hpp"

namespace norikv::cli {

using ReadVisitor = std::function<void(const Record& record, const std::optional<Entry>& stored)>;

/// Reads the key of each record of `source`, many at a time, and calls `visit` in their order. Ends at the first read
/// that fails, at a stop signal, or when `source` or `visit` throws.
[[nodiscard]] Outcome<void> read_all(Client& client, const Target& target, const GetOptions& options,
                                     RecordSource& source, const ReadVisitor& visit, Work& work);

}  // namespace norikv::cli
