#pragma once

#include "core/operations/operation.hpp"

// Which reads a write needs. `trusted`: writes to its shard's leader need no confirmation (`Confirmer::trusts`).
namespace norikv::core {

[[nodiscard]] bool reads_first(const Operation& op, bool trusted);

/// Whether a key that only this client has compared may have changed while the write waited.
[[nodiscard]] bool first_read_is_stale(const Operation& op, bool trusted, TimePoint now);

/// Whether a write goes without its first read: a server that fails to read repeatedly may still accept writes.
[[nodiscard]] bool first_read_keeps_failing(const Operation& op, const Verdict& verdict);

/// Whether a conditional write that was certainly not applied repeats its first read: the key has changed, or may
/// change before the retry without the server checking it.
[[nodiscard]] bool reads_again_after(const Operation& op, const Verdict& verdict);

/// Whether a write with an unknown outcome is read back before it is repeated. NoriKV 0.1.0 records an idempotency key
/// only when it answers, so it would apply the write again, over what others have written since.
[[nodiscard]] bool reads_before_retry(const Operation& op, const Verdict& verdict, bool trusted);

/// Whether an acknowledged write is read back. NoriKV 0.1.0 is recognised by term 0.
[[nodiscard]] bool reads_back(const Operation& op, Confirm confirm, Version acknowledged);

}  // namespace norikv::core
