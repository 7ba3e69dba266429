// What a restore brings back from a checkpoint, as a sequence of compressed blocks. RocksDB's own
// files also hold deleted and overwritten values, so a backup must not copy them.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace quorate::storage {

// Where a block begins. The default is the first block, and only LiveRows interprets the fields.
struct RowPlace {
  std::uint8_t part = 0;
  std::string name{};
  std::uint64_t unread_values = 0;  // separate ones, to which earlier blocks refer

  friend bool operator==(const RowPlace&, const RowPlace&) = default;
};

// For one thread at a time.
class LiveRows {
 public:
  virtual ~LiveRows() = default;

  // Returns the block at `place`, which is the same each time, and moves `place` to the next one.
  // The result is empty after the last block. An error leaves `place` invalid.
  virtual Result<std::string> ReadBlock(RowPlace& place) = 0;
};

}  // namespace quorate::storage
