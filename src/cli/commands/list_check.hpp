#pragma once

#include <norikv/client.hpp>

#include "cli/commands/entry_file.hpp"
#include "cli/commands/record_source.hpp"

namespace norikv::cli {

/// The server reports no difference if a key is missing, so `del` would remove nothing of a table, and succeed. This
/// throws a `Failure` if the first lines look like a table or JSON, one of their cells is a stored key, and no line of
/// the list is. Otherwise `source`, which reads `input`, still gives all keys afterwards.
///
/// First lines that look like a table and are not stored give only a note, so that `del` can be repeated with keys such
/// as `geo:52.1,13.4`. So do lines that the token does not permit reading.
void refuse_table_as_list(Client& client, const Target& target, RecordSource& source, EntryFile& input, Work& work);

}  // namespace norikv::cli
