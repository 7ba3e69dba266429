// The record or past version at a cursor. A separate value is read only on demand.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "storage/state/readable_state.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {

struct RecordAtCursor {
  std::optional<RecordHead> head;  // nullopt if the row is empty or malformed
  std::string_view inline_value;
  std::size_t value_bytes = 0;

  static RecordAtCursor Of(Cursor::Outline outline) {
    const std::size_t separate_bytes = outline.bytes - outline.start.size();
    const std::optional<RecordHead> taken = TakeRecordHead(outline.start);
    return {taken, outline.start, outline.start.size() + separate_bytes};
  }
  Result<std::string_view> Value(const Cursor& cursor, bool needed) const {
    if (!needed || inline_value.size() == value_bytes) return inline_value;
    std::string_view value = cursor.stored();
    if (!TakeRecordHead(value)) return FailRecordAt(cursor);
    return value;
  }
};

}  // namespace quorate::storage
