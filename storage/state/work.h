// The work of a command, and the fixed limits on it. tests/property/work_property_test.cc compares
// it with an upper bound for each command.
#pragma once

#include <cstddef>
#include <cstdint>

#include "client/proto/limits.h"

namespace quorate::storage {

// A row is a user's key or an internal row. Bytes are those of names and values. A deletion counts
// as a write. Tombstones that a cursor passes differ between nodes, and are not included.
struct Work {
  std::uint64_t rows_read = 0;
  std::uint64_t bytes_read = 0;
  std::uint64_t rows_written = 0;
  std::uint64_t bytes_written = 0;

  void Read(std::uint64_t rows, std::uint64_t bytes) {
    rows_read += rows;
    bytes_read += bytes;
  }
  void Write(std::uint64_t rows, std::uint64_t bytes) {
    rows_written += rows;
    bytes_written += bytes;
  }
};

// The limits of one step of a range delete, of key expiry, and of the end of sessions.
inline constexpr std::size_t kMaxStepKeys = 1'000;
inline constexpr std::size_t kMaxStepBytes = 8 << 20;  // from feature::kBoundedWork on

// These decide what commands do, so a node always uses the defaults. Tests scale them down.
struct WorkLimits {
  std::size_t visited_keys = wire::kMaxVisitedKeys;
  std::size_t visited_bytes = wire::kMaxVisitedBytes;
  std::size_t step_keys = kMaxStepKeys;
  std::size_t step_bytes = kMaxStepBytes;
};
inline constexpr WorkLimits kWorkLimits;

}  // namespace quorate::storage
