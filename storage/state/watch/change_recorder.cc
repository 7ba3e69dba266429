#include "storage/state/watch/change_recorder.h"

#include <cstddef>
#include <utility>

#include "client/proto/limits.h"
#include "raft/injected_bugs.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

// Outside the history prefix, longer previous values are not recorded, because they would displace
// too many changes from the log. Under it, they are read again.
constexpr std::size_t kMaxKnownValueBytes = 64 << 10;
// So are all records under the prefix, once an entry has read this much.
constexpr std::size_t kMaxKnownBytes = 4 << 20;
// Once an entry has written this much, the memtable and the log share its long values.
constexpr std::size_t kMaxCopiedBytes = 2 << 20;
// Under the history prefix, they always share values of this size. Elsewhere a copy is better,
// because the next write of the key can reuse its memory.
constexpr std::size_t kAlwaysSharedBytes = 2 << 10;

bool StartsWith(std::string_view value, std::string_view start) {
  return value.data() == start.data() ? value.size() >= start.size() : value.starts_with(start);
}

}  // namespace

Result<std::optional<SharedRecord>> ChangeRecorder::GetShared(std::string_view key,
                                                              bool with_value) const {
  return Remember(key, keys_.GetShared(key, with_value));
}

Result<std::optional<SharedRecord>> ChangeRecorder::GetHead(std::string_view key) const {
  static_assert(kMaxKnownValueBytes <= SharedRecord::kMaxHeadLookupBytes,
                "writes use the known records, which may lack only separate values");
  return Remember(key, keys_.GetHead(key));
}

Result<std::optional<SharedRecord>> ChangeRecorder::Remember(
    std::string_view key, Result<std::optional<SharedRecord>> found) const {
  if (!found) return found;
  const std::optional<SharedRecord>& record = *found;
  if (record && record->value_bytes <= kMaxKnownValueBytes) {
    known_bytes_ += key.size() + record->value_bytes;
    if (known_bytes_ <= kMaxKnownBytes || !history_.Covers(key)) known_[key] = record;
  } else if (!record && history_.Covers(key)) {
    known_[key].reset();
  }
  return found;
}

bool ChangeRecorder::ShouldShare(std::string_view key, std::size_t value_bytes) const {
  if (value_bytes >= kAlwaysSharedBytes && history_.Covers(key)) return true;
  return value_bytes >= SharedRecord::kMinValueBytes &&
         keys_.work().bytes_written > kMaxCopiedBytes;
}

Bytes ChangeRecorder::Store(std::string_view key, const RecordHead& head, std::string_view value) {
  if (!ShouldShare(key, value.size())) {
    keys_.Put(key, head, value);
    return {};
  }
  const SharedRecord record = SharedRecord::Encode(head, value);
  keys_.PutShared(key, record);
  return record.ShareValue();
}

Bytes ChangeRecorder::AddToHistory(std::string_view key, const SharedRecord* previous) {
  const bool share =
      previous != nullptr && !previous->unread && ShouldShare(key, previous->value_bytes);
  history_.AddChange(key, previous, share, keys_);
  return share ? previous->ShareValue() : Bytes();
}

void ChangeRecorder::AddToLog(KeyChange change, const SharedRecord* previous, SharedValues shared) {
  if (previous != nullptr && previous->unread) {
    QUORATE_ASSERT(deferred_ != nullptr, "a key space with separate values can read them later");
    shared.deferred = deferred_->Add({previous->head.mod_index, change.key}, previous->value_bytes);
  } else if (previous != nullptr) {
    change.previous = previous->value();
  }
  log_.Add(change, shared);
}

void ChangeRecorder::Put(std::string_view key, const RecordHead& head, std::string_view value) {
  history_.set_new_cluster(false);
  replaced_key_.reset();
  // A record with an older mod_index only got a new TTL, which is no change.
  if (head.mod_index != index_) {
    Store(key, head, value);
    return;
  }
  if (history_.Covers(key)) {
    const std::optional<SharedRecord> replaced = ReadReplaced(key);
    return PutCovered(key, head, value, replaced ? &*replaced : nullptr);
  }
  SharedValues shared{.value = Store(key, NextVersion(head, nullptr), value)};
  AddToLog({index_, key, value, std::nullopt}, KnownRecord(key), std::move(shared));
}

void ChangeRecorder::ReplaceRecord(std::string_view key, const RecordHead& head,
                                   std::string_view value, const SharedRecord& current) {
  if (head.mod_index != index_ || !history_.Covers(key)) return Put(key, head, value);
  history_.set_new_cluster(false);
  PutCovered(key, head, value, &current);
}

void ChangeRecorder::PutCovered(std::string_view key, const RecordHead& head,
                                std::string_view value, const SharedRecord* replaced) {
  const RecordHead* const previous = replaced != nullptr ? &replaced->head : nullptr;
  replaced_key_ = previous != nullptr;
  const RecordHead counted = NextVersion(head, previous);
  SharedValues shared{.previous = AddToHistory(key, replaced)};
  shared.value = Store(key, counted, value);
  // After an append, or a put that keeps the value, the log needs only one of the two buffers.
  if (!shared.previous.empty() && !shared.value.empty() &&
      StartsWith(value, shared.previous.view())) {
    shared.previous = shared.value.Share(shared.value.view().substr(0, shared.previous.size()));
  }
  AddToLog({index_, key, value, std::nullopt, WatchedMeta(&counted), WatchedMeta(previous)},
           replaced, std::move(shared));
}

void ChangeRecorder::Delete(std::string_view key) {
  history_.set_new_cluster(false);  // a transaction may have put the key and deleted it again
  if (!history_.Covers(key)) {
    AddToLog({index_, key, std::nullopt, std::nullopt}, KnownRecord(key), {});
    keys_.Delete(key);
  } else if (const std::optional<SharedRecord> replaced = ReadReplaced(key)) {
    DeleteRecord(key, *replaced);
  }
}

void ChangeRecorder::DeleteRecord(std::string_view key, const SharedRecord& current) {
  KeyChange change{index_, key, std::nullopt, std::nullopt};
  if (history_.Covers(key)) {
    change.previous_record = WatchedMeta(&current.head);
    AddToLog(change, &current, {.previous = AddToHistory(key, &current)});
  } else {
    AddToLog(change, current.value_bytes <= kMaxKnownValueBytes ? &current : nullptr, {});
  }
  keys_.Delete(key);
}

bool ChangeRecorder::StepIsFull() const {
  return history_.entry_bytes() >= wire::kMaxVisitedBytes;
}

const SharedRecord* ChangeRecorder::KnownRecord(std::string_view key) const {
  const std::optional<SharedRecord>* const known = known_.Find(key);
  if (known == nullptr) return nullptr;
  const std::optional<SharedRecord>& record = *known;
  return record ? &*record : nullptr;
}

std::optional<SharedRecord> ChangeRecorder::ReadReplaced(std::string_view key) {
  if (const std::optional<SharedRecord>* const known = known_.Find(key)) return *known;
  QUORATE_INJECTED_BUG(kBlindPutUnderPrefix) return std::nullopt;
  Result<std::optional<SharedRecord>> found = keys_.GetShared(key, /*with_value=*/false);
  if (!found) status_ = Forward(found);
  return std::move(found).value_or(std::nullopt);
}

}  // namespace quorate::storage
