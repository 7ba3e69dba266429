// Fails the reads that the harness selects. jepsen/nemesis/_read_faults.py is the other end, and
// has the same layout.
#pragma once

#include <sys/types.h>

#include <cstddef>

namespace quorate::hook {

// Returns true and sets errno if this read must fail. `flags` are those of preadv2().
bool FailReadIfOrdered(int file, off_t offset, std::size_t size, int flags);

}  // namespace quorate::hook
