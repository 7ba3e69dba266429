#include "storage/state/ranges/staged_writes.h"

#include <utility>

#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {

bool StagedWrites::Add(std::string_view key, StagedWrite write) {
  IndexDeletions();
  return Insert(key, std::move(write));
}

bool StagedWrites::AddDeletion(std::string_view key, const RecordHead& head, ValueView value) {
  if (!deletions_.CanAppend(key)) IndexDeletions();
  if (writes_.contains(key)) return false;
  deletions_.Append(key, head, value);
  return true;
}

bool StagedWrites::MayHavePutIn(const wire::KeyRange& range) const {
  const auto next = writes_.lower_bound(range.first());
  return next != writes_.end() && Contains(range, next->first);
}

void StagedWrites::IndexDeletions() {
  deletions_.Consume([this](std::string_view key, const SharedRecord& record) {
    Insert(key, {.previous = record});
  });
}

// The hint makes each insertion of a range delete take constant time.
bool StagedWrites::Insert(std::string_view key, StagedWrite write) {
  const std::size_t before = writes_.size();
  write.position = in_order_.size();
  const auto added = writes_.emplace_hint(writes_.end(), key, std::move(write));
  if (writes_.size() == before) return false;
  in_order_.push_back(added);
  return true;
}

// A staged deletion hides a record that the reader has counted, so only puts are counted here.
// A key that the transaction has created and deleted again hides none.
Checked<> StagedWrites::ForEach(
    const RangeReader& reader, const wire::KeyRange& range, bool with_values,
    const std::function<void(std::string_view, const RecordHead&, ValueView)>& visit) {
  IndexDeletions();
  auto next = writes_.lower_bound(range.first());
  const auto visit_next = [&] {
    const auto& [key, write] = *next++;
    const std::optional<RecordHead>& head = write.head;
    if (!head && !write.previous) reader.budget().Spend(key.size());
    if (head && reader.budget().Spend(key.size() + write.value().size())) {
      visit(key, *head, write.value());
    }
  };
  const auto merge = [&](std::string_view key, const RecordHead& head, ValueView value) {
    while (next != writes_.end() && next->first < key) visit_next();
    if (next != writes_.end() && next->first == key) {
      visit_next();
    } else {
      visit(key, head, value);
    }
    return true;
  };
  QUORATE_RETURN_IF_ERROR(reader.ForEach(range, with_values, merge));
  while (next != writes_.end() && Contains(range, next->first)) visit_next();
  return reader.budget().Check();
}

}  // namespace quorate::storage
