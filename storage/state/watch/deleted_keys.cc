#include "storage/state/watch/deleted_keys.h"

#include <utility>

#include "base/assert.h"

namespace quorate::storage {
namespace {

// Examining this many changes takes a few milliseconds.
constexpr std::size_t kMaxExaminedPerFind = 65'536;
// After this many needless deletions, the next one is reported. A scan bounds its work by the keys
// that it visits, and thereby also bounds this search.
constexpr std::size_t kMaxPassedDeletions = 128;

}  // namespace

DeletedKeys::DeletedKeys(std::vector<ChangeIndex::Slice> deletions, const ChangeRange& range,
                         KeyOrder order)
    : slices_(std::move(deletions)),
      heap_(Follows{order}),
      order_(order),
      after_(range.after),
      through_(range.through) {
  for (std::size_t slice = 0; slice < slices_.size(); ++slice) {
    slices_[slice].SetOrder(order);
    Enqueue(slice);
  }
}

std::optional<std::string_view> DeletedKeys::FirstFrom(std::string_view start) {
  while (!heap_.empty()) {
    const auto [key, number] = heap_.top();
    if (order_.IsAfterStart(key, start)) return key;
    heap_.pop();
    ChangeIndex::Slice& slice = slices_[number];
    QUORATE_ASSERT(!slice.empty(), "the heap has no entry for an exhausted slice");
    slice.PopFront();
    if (!slice.empty() && !order_.IsAfterStart(slice.front().key, start)) slice.SkipTo(start);
    Enqueue(number);
  }
  return std::nullopt;
}

// The changes that an old release has saved do not show the record.
bool DeletedKeys::EndsKeyOfThePast(const KeyChange& deletion) const {
  return deletion.index > after_ && deletion.index <= through_ &&
         (!deletion.previous_record || deletion.previous_record->create_index <= after_);
}

void DeletedKeys::Enqueue(std::size_t slice) {
  ChangeIndex::Slice& deletions = slices_[slice];
  for (std::size_t passed = 0; !deletions.empty(); deletions.PopFront()) {
    ++examined_;
    if (passed++ == kMaxPassedDeletions || EndsKeyOfThePast(deletions.front())) {
      heap_.emplace(deletions.front().key, slice);
      return;
    }
  }
}

DeletionIndex::DeletionIndex()
    : index_([](const KeyChange& change) { return std::optional(change.value ? 0 : 1); }) {}

std::optional<DeletedKeys> DeletionIndex::Find(const ChangeLog& log, const ChangeRange& range,
                                               KeyOrder order) {
  auto deletions = index_.Find(log, range, kMaxExaminedPerFind);
  if (!deletions) return std::nullopt;
  return DeletedKeys(*std::move(deletions), range, order);
}

}  // namespace quorate::storage
