// The disk, the wall clock and the speed of one node's machine, which outlast its processes.
#pragma once

#include <cstdint>

#include "jepsen/simulator/world/chance.h"
#include "jepsen/simulator/world/shared_memory.h"

namespace quorate::whole {

// A node's ID, or 0 for the machine of the harness and all clients.
using MachineId = int;

// A change of a file that no fsync covers yet.
struct UnsyncedChange {
  Time at{0};
  std::int64_t old_size = 0;
  std::int64_t offset = 0;
  std::int64_t written = 0;  // 0 if only the size changed
  SharedString replaced{};   // the old bytes from `offset` on
};

// jepsen/nemesis/_simulated_disk.py has the same bits.
enum DiskCall : std::uint8_t {
  kWriteCall = 1,
  kFileSyncCall = 2,
  kDirectorySyncCall = 4,
  kRenameCall = 8,
  kUnlinkCall = 16,
};

// Stops a disk just before a chosen call. That call and all others then wait for the harness.
struct Breakpoint {
  int counted_calls = 0;  // DiskCall bits
  int calls_left = 0;
  int stopped_at = 0;  // the DiskCall, or 0 while the disk runs
};

struct Disk {
  static constexpr std::int64_t kBytes = std::int64_t{64} << 30;

  bool tracked = false;       // Tracking takes time, so only tests with disk faults switch it on.
  bool hanging = false;       // writes and fsyncs wait
  bool failing = false;       // reads, writes and fsyncs fail
  std::int64_t fails_in = 0;  // counts writes and fsyncs down to one that fails
  Breakpoint breakpoint{};
  bool full = false;
  std::int64_t free_bytes = kBytes / 2;  // decreases only while the disk is full
  SharedMap<std::uint64_t, SharedVector<UnsyncedChange>> unsynced{};  // by inode, oldest first
};

struct WallClock {
  Time shift{0};
  double rate = 1;
  Time since{0};

  Time Offset(Time now) const {
    return kBootUnixTime + shift + std::chrono::duration_cast<Time>((now - since) * (rate - 1));
  }
};

// What a command takes for the data that it visits (base/simulated_work.h).
struct WorkTimes {
  Time per_row{0};
  Time per_byte{0};
};

struct Machine {
  Disk disk{};
  WallClock clock{};
  WorkTimes work_times{};
  bool powered = true;  // Without power, its sockets close without telling their peers.
};

}  // namespace quorate::whole
