// What a command may read and write. The order of two commands matters only if one of them writes
// something that the other reads or writes.
#pragma once

#include <vector>

#include "base/key_set.h"
#include "src/server/global/attached_keys.h"

namespace quorate::wire {
class Command;
}

namespace quorate::server {

// The spans are bounded and not empty. They contain names of keys, leases, sessions and other
// state, each after one byte for its kind.
struct Footprint {
  std::vector<KeySet::Span> reads;
  std::vector<KeySet::Span> writes;
};

// Covers every branch and every state, so the end of an unknown lease or session writes all keys.
Footprint FootprintOf(const wire::Command& command, const AttachedKeys& attached);

}  // namespace quorate::server
