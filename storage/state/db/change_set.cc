#include "storage/state/db/change_set.h"

#include <algorithm>
#include <utility>

#include "storage/state/env/page_cache.h"
#include "storage/state/overlay_cursor.h"
#include "storage/state/stored_record.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage {
namespace {

// Clear() keeps this much memory for reuse.
constexpr std::size_t kMaxKeptChanges = 256;
constexpr std::size_t kMaxKeptValueBytes = 16 << 10;
// A read searches up to this many buffered changes linearly.
constexpr std::size_t kMaxUnsortedChanges = 256;
// Only commands that write many keys reach this size.
constexpr std::size_t kMaxBufferBytes = 4 << 20;
constexpr std::size_t kMaxBufferChanges = 4096;

}  // namespace

StoredChange& ChangeSet::Add(Family family, std::string_view key) {
  // After the first overflow, short parts reuse the memory of their changes.
  const std::size_t max_changes = overflowed_ ? kMaxKeptChanges : kMaxBufferChanges;
  if ((buffer_bytes_ > kMaxBufferBytes || count_ >= max_changes) && overflow_sink_) {
    overflow_sink_(changes());
    EmptyBuffer();
    overflowed_ = true;
  }
  buffer_bytes_ += sizeof(StoredChange) + key.size();
  if (count_ == changes_.size()) changes_.emplace_back();
  StoredChange& change = changes_[count_++];
  change.family = family;
  change.deleted = false;
  change.key.assign(key);
  change.stored.clear();
  return change;
}

void ChangeSet::SetValue(StoredChange& change, std::string_view head, std::string_view tail) {
  const std::size_t size = head.size() + tail.size();
  bytes_ += size;
  buffer_bytes_ += size;
  change.stored.append(head).append(tail);
}

void ChangeSet::ShareValue(StoredChange& change, const Bytes& stored) {
  bytes_ += stored.size();
  buffer_bytes_ += stored.size();
  change.shared = stored;
}

void ChangeSet::PutShared(std::string_view key, const SharedRecord& record) {
  ShareValue(Add(Family::kRecords, key), record.stored);
}

// Cursors do not resolve a buffered reference. None meets one, because the applier empties the
// buffer before a command that may open a cursor, and a command reads the past before it writes.
void ChangeSet::PutPastRow(std::string_view name, const SharedRecord& record, bool share) {
  const std::string_view stored = record.stored.view();
  if (record.unread) {
    PutRow(name, ValueReference{record.head.mod_index, stored, record.value_bytes}.Encode());
  } else if (share) {
    ShareValue(Add(Family::kRows, name), record.stored);
  } else {
    PutRow(name, stored);
  }
}

void ChangeSet::Put(std::string_view key, const RecordHead& head, std::string_view value) {
  SetValue(Add(Family::kRecords, key), RecordPrefix(head).view(), value);
}

void ChangeSet::Delete(std::string_view key) {
  Add(Family::kRecords, key).deleted = true;
  bytes_ += key.size();
}

void ChangeSet::PutRow(std::string_view name, std::string_view value) {
  SetValue(Add(Family::kRows, name), {}, value);
}

void ChangeSet::DeleteRow(std::string_view name) {
  Add(Family::kRows, name).deleted = true;
  bytes_ += name.size();
}

void ChangeSet::Clear() {
  DropPreloaded();
  EmptyBuffer();
  bytes_ = 0;
  overflowed_ = false;
}

void ChangeSet::EmptyBuffer() {
  if (changes_.size() > kMaxKeptChanges) {
    changes_.resize(kMaxKeptChanges);
    changes_.shrink_to_fit();
  }
  for (StoredChange& change : std::span(changes_).first(std::min(count_, changes_.size()))) {
    if (change.stored.capacity() > kMaxKeptValueBytes) std::string().swap(change.stored);
    if (!change.shared.empty()) change.shared = {};
  }
  for (SortedChanges& sorted : sorted_) {
    if (sorted.covered > 0) sorted = {};
  }
  count_ = 0;
  buffer_bytes_ = 0;
}

const ChangeSet::SortedChanges& ChangeSet::Sorted(Family family) const {
  SortedChanges& sorted = sorted_.at(static_cast<std::size_t>(family));
  for (; sorted.covered < count_; ++sorted.covered) {
    const StoredChange& change = changes_[sorted.covered];
    if (change.family == family) sorted.newest[change.key] = sorted.covered;
  }
  return sorted;
}

const StoredChange* ChangeSet::FindChange(Family family, std::string_view name) const {
  if (count_ > kMaxUnsortedChanges) {
    const auto& newest = Sorted(family).newest;
    const auto found = newest.find(name);
    return found == newest.end() ? nullptr : &changes_[found->second];
  }
  for (std::size_t at = count_; at-- > 0;) {
    if (changes_[at].family == family && changes_[at].key == name) return &changes_[at];
  }
  return nullptr;
}

Result<std::optional<SharedRecord>> ChangeSet::GetShared(std::string_view key,
                                                         bool with_value) const {
  if (const StoredChange* const change = FindChange(Family::kRecords, key)) {
    if (change->deleted) return std::nullopt;
    return SharedRecord::Decode(change->shared.empty() ? Bytes::Copy(change->stored)
                                                       : change->shared);
  }
  for (const auto& [preloaded_key, record] : preloaded_) {
    if (preloaded_key == key && !(with_value && record && record->unread)) return record;
  }
  return state_.GetShared(key, with_value);
}

Result<std::optional<SharedRecord>> ChangeSet::GetHead(std::string_view key) const {
  if (const StoredChange* const change = FindChange(Family::kRecords, key)) {
    if (change->deleted) return std::nullopt;
    return SharedRecord::CopyHead(change->value());
  }
  for (const auto& [preloaded_key, record] : preloaded_) {
    if (preloaded_key == key) return record;
  }
  return state_.GetHead(key);
}

Result<std::optional<std::string>> ChangeSet::GetRow(std::string_view name) const {
  const StoredChange* const change = FindChange(Family::kRows, name);
  if (change == nullptr) return state_.GetRow(name);
  return change->deleted ? std::nullopt : std::optional<std::string>(change->value());
}

// An error is not reported here. It recurs if the command really reads the key.
std::optional<std::size_t> ChangeSet::Preload(std::string_view key, bool with_value) {
  // A transaction often compares a key, and then names it in both branches.
  for (const auto& [preloaded_key, known] : preloaded_) {
    if (preloaded_key != key || (with_value && known && known->unread)) continue;
    return known ? known->stored.size() : 0;
  }
  NoWaiting memory_only;
  Result<std::optional<SharedRecord>> found = GetShared(key, with_value);
  if (!found) return std::nullopt;
  const auto& record = preloaded_.emplace_back(key, std::move(*found)).second;
  return record ? record->stored.size() : 0;
}

Result<std::unique_ptr<Cursor>> ChangeSet::NewCursor(Family family, std::string_view first,
                                                     std::string_view last) const {
  Result<std::unique_ptr<Cursor>> cursor = state_.NewCursor(family, first, last);
  const auto& newest = Sorted(family).newest;
  if (!cursor || newest.empty()) return cursor;
  const auto stored_of = [this](std::size_t at) {
    const StoredChange& change = changes_[at];
    return change.deleted ? std::nullopt : std::optional(change.value());
  };
  using Overlay = OverlayCursor<decltype(SortedChanges::newest), decltype(stored_of)>;
  return std::make_unique<Overlay>(std::move(*cursor), newest, stored_of, first, last);
}

}  // namespace quorate::storage
