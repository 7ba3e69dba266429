// What a disk loses with its power. Each file keeps some of its oldest unsynced changes, and the
// next one may be torn. Each directory may return to its entries at its last fsync.
#pragma once

#include <cstdint>
#include <filesystem>

#include "jepsen/simulator/world/machine.h"

namespace quorate::whole {

// Call this before the change. `replaced` is the number of old bytes at `change.offset` that it
// removes.
void RememberChange(Disk& disk, int fd, std::uint64_t inode, UnsyncedChange change,
                    std::int64_t replaced);
// Records the entries of a directory as durable.
void RememberEntries(MachineId machine, int directory_fd);

// Rewrites the data directory. No process of the machine may be running.
void LoseUnsynced(MachineId machine, const std::filesystem::path& data);

}  // namespace quorate::whole
