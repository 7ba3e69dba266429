// etcd's rule against writing a key twice. The etcd port enforces it for its clients, and the state
// machine for entries below feature version 23, so it can never change. Thread-safe.
#pragma once

namespace quorate::wire {

class RangeTransaction;

// True if a path through the branches puts a key twice, or both puts and deletes it. Deletes may
// overlap, and increments, appends and touches may meet any other write.
bool HasDuplicateKey(const RangeTransaction& transaction);

}  // namespace quorate::wire
