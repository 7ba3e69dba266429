// The parts of writes.cc that other operations share.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "client/operations/make_call.h"
#include "quorate/write.h"

namespace quorate::wire {
class Command;
}  // namespace quorate::wire

namespace quorate::internal {

// Checks a key's TTL, and that the key does not also get a lease.
Validation<ErrorPtr> ValidateExpiry(std::chrono::milliseconds ttl, std::uint64_t lease = 0);
std::uint64_t ToMicroseconds(std::chrono::milliseconds time);

// A holder that writes its own lock key again, with `attach`, keeps the lock. In a shared session,
// the key would outlive the lock, so that write is rejected.
Validation<ErrorPtr> ValidateAttachedKey(const Session& session, std::string_view key);

// A compare-and-set after which the key expires when it would have before. `o` must have no
// TTL and no lease.
CallPtr MakeReplaceKeepingTtl(std::string_view key, std::uint64_t revision, std::string_view value,
                              const WriteOptions& o);

// `arguments` is the result of validating the operation's own arguments.
CallPtr NewCommandWrite(const Operation& operation, const WriteOptions& o,
                        Validation<ErrorPtr> arguments, const wire::Command& command);

}  // namespace quorate::internal
