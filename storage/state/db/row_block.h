// The encoding of the blocks of LiveRows.
//
//   block   part u8 | size of the rows u32 | the rows, compressed with LZ4
//   row     varints: bytes shared with the previous name, further bytes of the name, bytes of the
//           value; then those bytes of the name, and the value
//
// Within each part, the names ascend from block to block. engine.h describes names and values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "storage/state/db/database_builder.h"

namespace quorate::storage {

// The column families, in the order of their blocks. Backups store these numbers.
enum class RowPart : std::uint8_t { kRecords = 0, kValues = 1, kRows = 2 };
inline constexpr std::uint8_t kRowParts = 3;

class RowBlockWriter {
 public:
  explicit RowBlockWriter(RowPart part);

  RowPart part() const { return part_; }
  bool empty() const { return rows_.empty(); }
  bool full() const;
  void Add(std::string_view name, std::string_view value);
  std::string Finish() const;

 private:
  const RowPart part_;
  std::string rows_;
  std::string last_name_;
};

// Adds the rows of one block to `database`. kCorrupt: the block is malformed.
Status LoadRowBlock(std::string_view block, DatabaseBuilder& database);

}  // namespace quorate::storage
