// The parts of writes.cc that other operations share.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/operations/make_call.h"
#include "quorate/write.h"

namespace quorate::wire {
class Command;
}  // namespace quorate::wire

namespace quorate::internal {

inline constexpr std::string_view kLeasesFeature = "leases";

// Checks a key's TTL, and that the key does not also get a lease.
Validation<ErrorPtr> ValidateExpiry(std::chrono::milliseconds ttl, std::uint64_t lease = 0);
std::uint64_t ToMicroseconds(std::chrono::milliseconds time);

// A holder that writes its own lock key again, with `attach`, keeps the lock.
void NoteAttachedKey(const Session& session, std::string_view key);

// A compare-and-set after which the key expires when it would have before. It fails with
// kUnsupported below wire::kRangeUpdatesVersion. `o` must have no TTL and no lease.
CallPtr MakeReplaceKeepingTtl(std::string_view key, std::uint64_t revision, std::string_view value,
                              const WriteOptions& o);

// Returns the call of a command that needs wire::kHistoryVersion. `arguments` is the result of
// validating the operation's own arguments, and `feature` is for error messages.
CallPtr NewHistoryVersionWrite(const Operation& operation, std::string_view feature,
                               const WriteOptions& o, Validation<ErrorPtr> arguments,
                               const wire::Command& command);

// Returns the wire::Command of a transaction that runs in a session, or nullopt if the transaction
// is invalid or too large.
std::optional<std::string> EncodeSessionTransaction(const Transaction& transaction);
// Returns nullopt if the transaction cannot be encoded. The leader checks its size.
std::optional<std::string> EncodeRangeTransaction(const RangeTransaction& transaction);

}  // namespace quorate::internal
