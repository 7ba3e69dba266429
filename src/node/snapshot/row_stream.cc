#include "src/node/snapshot/row_stream.h"

#include <algorithm>
#include <iterator>

#include "base/crc32c.h"
#include "storage/files/backup_rows.h"

namespace quorate::storage {
namespace {

// A repeated read produces about this much before its own bytes.
constexpr std::uint64_t kRowMarkSpacingBytes = 256 << 10;
// The further marks are those within and just after the furthest read, and one to begin from.
constexpr std::size_t kMaxRowMarks = RowStream::kRepeatableBytes / kRowMarkSpacingBytes + 3;

}  // namespace

Result<std::string> RowStream::Read(std::uint64_t offset, std::size_t bytes) {
  if (offset < marks_.front().offset) {
    return Fail(ErrorCode::kInvalid, "its rows must be read in order");
  }
  const Point& mark = *std::prev(std::ranges::upper_bound(marks_, offset, {}, &Point::offset));
  if (offset < next_.offset - block_.size() || next_.offset < mark.offset) {
    next_ = mark;
    block_.clear();
  }
  std::string out;
  out.reserve(bytes);
  while (out.size() < bytes) {
    const std::uint64_t at = offset + out.size();
    if (at < next_.offset) {
      out.append(block_, block_.size() - (next_.offset - at), bytes - out.size());
    } else if (next_.ended) {
      break;
    } else {
      QUORATE_RETURN_IF_ERROR(Advance());
    }
  }
  return out;
}

Status RowStream::Advance() {
  RowPlace place = next_.place;
  const Result<std::string> block = rows_->ReadBlock(place);
  if (!block) return Forward(block);
  block_ = block->empty() ? RowsTrailer(next_.offset, next_.crc32c) : FrameRowBlock(*block);
  next_ = Point{.offset = next_.offset + block_.size(),
                .crc32c = Crc32c(block_, next_.crc32c),
                .place = std::move(place),
                .ended = block->empty()};
  if (next_.offset >= marks_.back().offset + kRowMarkSpacingBytes) marks_.push_back(next_);
  if (marks_.size() > kMaxRowMarks) marks_.pop_front();
  return {};
}

}  // namespace quorate::storage
