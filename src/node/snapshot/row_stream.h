// The rows of a snapshot as the file of a backup (storage/files/backup_rows.h). The file is
// produced while it is read, so it needs no disk space, and only one block of it is in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "base/result.h"
#include "storage/state/live_rows.h"

namespace quorate::storage {

// Not thread-safe.
class RowStream {
 public:
  // A read may begin this far before the furthest one, which covers a client's requests in flight.
  static constexpr std::uint64_t kRepeatableBytes = 32 << 20;

  explicit RowStream(std::unique_ptr<LiveRows> rows) : rows_(std::move(rows)), marks_(1) {}

  // Returns fewer bytes only at the end. kInvalid: the offset lies too far back.
  Result<std::string> Read(std::uint64_t offset, std::size_t bytes);

 private:
  // The start of a block.
  struct Point {
    std::uint64_t offset = 0;
    std::uint32_t crc32c = 0;  // of all earlier bytes
    RowPlace place{};
    bool ended = false;  // the earlier bytes include the trailer
  };

  Status Advance();

  const std::unique_ptr<LiveRows> rows_;
  std::deque<Point> marks_;  // ascending; blocks are produced again from these
  std::string block_;        // the bytes just before `next_`
  Point next_;
};

}  // namespace quorate::storage
