#include "storage/state/readable_state.h"

#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

Result<std::vector<std::string>> ListNames(const Result<std::unique_ptr<Cursor>>& opened,
                                           std::size_t max) {
  if (!opened) return Forward(opened);
  Cursor& cursor = **opened;
  std::vector<std::string> names;
  for (; cursor.Valid() && names.size() < max; cursor.Next()) names.emplace_back(cursor.key());
  QUORATE_RETURN_IF_ERROR(cursor.status());
  return names;
}

}  // namespace

std::unexpected<Error> FailRecordAt(const Cursor& cursor) {
  const Status status = cursor.status();
  return status ? FailForm() : Forward(status);
}

Result<std::optional<SharedRecord>> ReadableState::GetShared(std::string_view key,
                                                             bool /*with_value*/) const {
  const Result<std::optional<Record>> found = Get(key);
  if (!found) return Forward(found);
  const std::optional<Record>& record = *found;
  if (!record) return std::nullopt;
  return SharedRecord::Encode(*record, record->value);
}

Result<std::unique_ptr<Cursor>> ReadableState::NewOrderedCursor(KeyOrder order, Family family,
                                                                std::string_view first,
                                                                std::string_view last) const {
  if (order.descending) return Fail(ErrorCode::kInvalid, "only a view has descending cursors");
  return NewCursor(family, first, last);
}

Status ReadableState::Visit(std::string_view first, std::string_view last, VisitOptions options,
                            const Visitor& visit) const {
  const auto opened = NewOrderedCursor(options.order, Family::kRecords, first, last);
  if (!opened) return Forward(opened);
  Cursor& cursor = **opened;
  for (; cursor.Valid(); cursor.Next()) {
    std::string_view value = cursor.stored();
    const std::optional<RecordHead> head = TakeRecordHead(value);
    if (!head) return FailRecordAt(cursor);
    if (!visit(cursor.key(), *head, value)) break;
  }
  return cursor.status();
}

Result<std::vector<std::string>> ReadableState::Keys(std::string_view first, std::string_view last,
                                                     std::size_t max) const {
  return ListNames(NewCursor(Family::kRecords, first, last), max);
}

Result<std::vector<std::string>> ReadableState::RowNames(std::string_view first,
                                                         std::string_view last,
                                                         std::size_t max) const {
  return ListNames(NewCursor(Family::kRows, first, last), max);
}

}  // namespace quorate::storage
