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

Result<std::optional<Record>> ChangeRecorder::Get(std::string_view key) const {
  Result<std::optional<Record>> found = keys_.Get(key);
  if (!found) return found;
  const std::optional<Record>& record = *found;
  if (record && record->value.size() <= kMaxKnownValueBytes) {
    known_bytes_ += key.size() + record->value.size();
    if (known_bytes_ > kMaxKnownBytes && history_.Covers(key)) return found;
    const RecordPrefix prefix(*record);
    std::pmr::string& stored = known_[key];
    if (record->mod_index != index_ && stored.starts_with(prefix.view())) return found;
    stored.reserve(prefix.view().size() + record->value.size());
    stored.assign(prefix.view()).append(record->value);
  } else if (!record && history_.Covers(key)) {
    known_[key].clear();
  }
  return found;
}

bool ChangeRecorder::ShouldShare(std::string_view key, std::string_view value) const {
  if (value.size() >= kAlwaysSharedBytes && history_.Covers(key)) return true;
  return value.size() >= SharedRecord::kMinValueBytes &&
         keys_.work().bytes_written > kMaxCopiedBytes;
}

Bytes ChangeRecorder::Store(std::string_view key, const RecordHead& head, std::string_view value) {
  if (!ShouldShare(key, value)) {
    keys_.Put(key, head, value);
    return {};
  }
  const SharedRecord record = SharedRecord::Encode(head, value);
  keys_.PutShared(key, record);
  return record.ShareValue();
}

Bytes ChangeRecorder::AddToHistory(std::string_view key, const RecordHead* previous,
                                   std::string_view value) {
  if (previous == nullptr || !ShouldShare(key, value)) {
    history_.AddChange(key, previous, value, keys_);
    return {};
  }
  const SharedRecord record = SharedRecord::Encode(*previous, value);
  history_.AddChange(key, record, keys_);
  return record.ShareValue();
}

void ChangeRecorder::Put(std::string_view key, const RecordHead& head, std::string_view value) {
  history_.set_new_cluster(false);
  created_key_ = false;
  // A record with an older mod_index only got a new TTL, which is no change.
  if (head.mod_index != index_) {
    Store(key, head, value);
    return;
  }
  if (history_.Covers(key)) {
    std::string buffer;
    return PutCovered(key, head, value, ReadReplaced(key, buffer));
  }
  const SharedValues shared{.value = Store(key, NextVersion(head, nullptr), value)};
  log_.Add({index_, key, value, KnownValue(key)}, shared);
}

void ChangeRecorder::ReplaceRecord(std::string_view key, const RecordHead& head,
                                   std::string_view value, const Record& current) {
  if (head.mod_index != index_ || !history_.Covers(key)) return Put(key, head, value);
  history_.set_new_cluster(false);
  PutCovered(key, head, value, Replaced{current, current.value});
}

void ChangeRecorder::PutCovered(std::string_view key, const RecordHead& head,
                                std::string_view value, const std::optional<Replaced>& replaced) {
  const RecordHead* const previous = replaced ? &replaced->head : nullptr;
  created_key_ = previous == nullptr;
  const RecordHead counted = NextVersion(head, previous);
  KeyChange change{index_, key, value, std::nullopt, WatchedMeta(&counted), WatchedMeta(previous)};
  if (replaced) change.previous = replaced->value;
  const std::string_view previous_value = change.previous.value_or("");
  SharedValues shared{.previous = AddToHistory(key, previous, previous_value)};
  shared.value = Store(key, counted, value);
  // After an append, or a put that keeps the value, the log needs only one of the two buffers.
  if (!shared.previous.empty() && !shared.value.empty() && StartsWith(value, previous_value)) {
    shared.previous = shared.value.Share(shared.value.view().substr(0, previous_value.size()));
  }
  log_.Add(change, shared);
}

void ChangeRecorder::Delete(std::string_view key) {
  history_.set_new_cluster(false);  // a transaction may have put the key and deleted it again
  std::string buffer;
  if (!history_.Covers(key)) {
    log_.Add({index_, key, std::nullopt, KnownValue(key)});
    keys_.Delete(key);
  } else if (const std::optional<Replaced> replaced = ReadReplaced(key, buffer)) {
    DeleteRecord(key, replaced->head, replaced->value);
  }
}

void ChangeRecorder::DeleteRecord(std::string_view key, const RecordHead& head,
                                  std::string_view value) {
  KeyChange change{index_, key, std::nullopt, value};
  SharedValues shared;
  if (history_.Covers(key)) {
    change.previous_record = WatchedMeta(&head);
    shared.previous = AddToHistory(key, &head, value);
  } else if (value.size() > kMaxKnownValueBytes) {
    change.previous.reset();
  }
  log_.Add(change, shared);
  keys_.Delete(key);
}

void ChangeRecorder::DeleteShared(std::string_view key, const SharedRecord& current) {
  if (!history_.Covers(key) || !ShouldShare(key, current.value())) {
    return DeleteRecord(key, current.head, current.value());
  }
  history_.AddChange(key, current, keys_);
  log_.Add({index_, key, std::nullopt, current.value(), std::nullopt, WatchedMeta(&current.head)},
           {.previous = current.ShareValue()});
  keys_.Delete(key);
}

bool ChangeRecorder::StepIsFull() const {
  return history_.entry_bytes() >= wire::kMaxVisitedBytes;
}

std::optional<std::string_view> ChangeRecorder::KnownValue(std::string_view key) const {
  const std::pmr::string* const stored = known_.Find(key);
  if (stored == nullptr) return std::nullopt;
  std::string_view value = *stored;
  return TakeRecordHead(value) ? std::optional(value) : std::nullopt;
}

std::optional<ChangeRecorder::Replaced> ChangeRecorder::ReadReplaced(std::string_view key,
                                                                     std::string& buffer) {
  if (const std::pmr::string* const stored = known_.Find(key)) {
    std::string_view value = *stored;
    const std::optional<RecordHead> head = TakeRecordHead(value);
    return head ? std::optional(Replaced{*head, value}) : std::nullopt;
  }
  QUORATE_INJECTED_BUG(kBlindPutUnderPrefix) return std::nullopt;
  Result<std::optional<Record>> found = keys_.Get(key);
  if (!found) status_ = Forward(found);
  std::optional<Record> record = std::move(found).value_or(std::nullopt);
  if (!record) return std::nullopt;
  buffer = std::move(record->value);
  return Replaced{*record, buffer};
}

}  // namespace quorate::storage
