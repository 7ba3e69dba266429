// Injects faults into system calls, below both RocksDB and Quorate's file layer.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>

#include "base/result.h"

namespace quorate::storage::disk_faults {

struct Fault {
  enum Kind : std::uint8_t { kReadError, kFlippedBit, kWriteError, kNoSpace };
  // kSameFileType lasts for files whose names differ only in digits, such as all manifests. They
  // can still be created, as on a disk that has free inodes but no free blocks.
  enum Duration : std::uint8_t { kOnce, kFromThenOn, kSameFileType };

  Kind kind = kReadError;
  Duration duration = kOnce;
  int operation = 0;                // counts from 1 among those that `kind` can affect; 0: no fault
  std::function<void()> on_read{};  // called before each read
};

// Affects all threads' operations below `directory` while it exists. No data seems to be in the
// page cache then, so the sequence of reads does not depend on the machine.
class FaultyDisk {
 public:
  FaultyDisk(const std::string& directory, const Fault& fault);
  ~FaultyDisk();
  FaultyDisk(const FaultyDisk&) = delete;
  FaultyDisk& operator=(const FaultyDisk&) = delete;
};

// Calls `trial`, which creates one FaultyDisk, with each duration and for each operation that it
// makes. Stops at the first failure.
void ForEachFault(std::initializer_list<Fault::Kind> kinds,
                  const std::function<void(const Fault&)>& trial);
// Expects that the fault has occurred, and that the error has the matching code.
void ExpectCausedBy(const Fault& fault, const Error& error);

}  // namespace quorate::storage::disk_faults
