#include "storage/state/db/row_block.h"

#include <lz4.h>

#include <algorithm>
#include <cstddef>
#include <optional>

#include "base/little_endian.h"
#include "base/varint.h"

namespace quorate::storage {
namespace {

// Before compression. A block ends with the row that reaches this size.
constexpr std::size_t kRowBlockBytes = 256 << 10;
// Far more than the largest row.
constexpr std::size_t kMaxRowBlockBytes = 64 << 20;
constexpr std::size_t kRowBlockHeaderBytes = sizeof(RowPart) + sizeof(std::uint32_t);
// A higher value makes LZ4 faster, and its output larger. These blocks are much larger than
// RocksDB's, which makes up for some of the matches that a faster search misses.
constexpr int kLz4Acceleration = 4;

std::unexpected<Error> FailRowBlock() {
  return Fail(ErrorCode::kCorrupt, "the backup has a malformed block of rows. Use another backup");
}

std::optional<std::string> DecompressRows(std::string_view block) {
  if (block.size() < kRowBlockHeaderBytes || block.size() > kMaxRowBlockBytes) return std::nullopt;
  const auto size = LoadInt<std::uint32_t>(block, sizeof(RowPart));
  if (size > kMaxRowBlockBytes) return std::nullopt;
  block.remove_prefix(kRowBlockHeaderBytes);
  std::string rows(size, '\0');
  const int expected = static_cast<int>(size);
  const int written =
      LZ4_decompress_safe(block.data(), rows.data(), static_cast<int>(block.size()), expected);
  if (written != expected) return std::nullopt;
  return rows;
}

// Removes a row from the front of `rows`, and returns its value. `name` is that of the previous
// row, and becomes that of this one.
std::optional<std::string_view> TakeBlockRow(std::string_view& rows, std::string& name) {
  const std::optional<std::uint64_t> shared = TakeVarint(rows);
  const std::optional<std::uint64_t> further = TakeVarint(rows);
  const std::optional<std::uint64_t> value_bytes = TakeVarint(rows);
  if (!shared || !further || !value_bytes || *shared > name.size() || *further > rows.size() ||
      *value_bytes > rows.size() - *further) {
    return std::nullopt;
  }
  name.erase(*shared).append(rows.substr(0, *further));
  const std::string_view value = rows.substr(*further, *value_bytes);
  rows.remove_prefix(*further + *value_bytes);
  return value;
}

Status AddToPart(DatabaseBuilder& database, RowPart part, std::string_view name,
                 std::string_view value) {
  switch (part) {
    case RowPart::kRecords:
      return database.Add(Family::kRecords, name, value);
    case RowPart::kValues:
      return database.AddValue(name, value);
    case RowPart::kRows:
      return database.Add(Family::kRows, name, value);
  }
  return FailRowBlock();
}

}  // namespace

RowBlockWriter::RowBlockWriter(RowPart part) : part_(part) {
  rows_.reserve(2 * kRowBlockBytes);
}

bool RowBlockWriter::full() const {
  return rows_.size() >= kRowBlockBytes;
}

void RowBlockWriter::Add(std::string_view name, std::string_view value) {
  const auto shared =
      static_cast<std::size_t>(std::ranges::mismatch(name, last_name_).in1 - name.begin());
  AppendVarints(rows_, shared, name.size() - shared, value.size());
  rows_.append(name.substr(shared)).append(value);
  last_name_ = name;
}

std::string RowBlockWriter::Finish() const {
  const int size = static_cast<int>(rows_.size());
  const int capacity = LZ4_compressBound(size);  // with which compression cannot fail
  std::string block;
  AppendInt(block, part_);
  AppendInt(block, static_cast<std::uint32_t>(size));
  const auto compress = [&](char* out, std::size_t) {
    const int written = LZ4_compress_fast(rows_.data(), out + kRowBlockHeaderBytes, size, capacity,
                                          kLz4Acceleration);
    return kRowBlockHeaderBytes + static_cast<std::size_t>(written);
  };
  block.resize_and_overwrite(kRowBlockHeaderBytes + static_cast<std::size_t>(capacity), compress);
  return block;
}

Status LoadRowBlock(std::string_view block, DatabaseBuilder& database) {
  const std::optional<std::string> rows = DecompressRows(block);
  if (!rows) return FailRowBlock();
  const auto part = static_cast<RowPart>(LoadInt<std::uint8_t>(block));
  std::string name;
  for (std::string_view rest = *rows; !rest.empty();) {
    const std::optional<std::string_view> value = TakeBlockRow(rest, name);
    if (!value) return FailRowBlock();
    QUORATE_RETURN_IF_ERROR(AddToPart(database, part, name, *value));
  }
  return {};
}

}  // namespace quorate::storage
