#include "storage/state/values/value_separator.h"

#include <optional>

#include "storage/state/stored_record.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage {

// A whole record is always valid, so it stays in place whenever there is doubt.
std::string_view ValueSeparator::Separate(Family family, std::string_view name,
                                          std::string_view stored) {
  if (stored.size() < min_bytes_ || !HoldsRecord(family, name)) return stored;
  std::string_view value = stored;
  const std::optional<RecordHead> head = TakeRecordHead(value);
  const std::optional<std::string> key = KeyOfHolder(family, name);
  if (!head || !key || value.size() < min_bytes_) return stored;
  const raft::Index index = head->mod_index;
  const bool separate = index > flushed_
                            ? new_values_.emplace(ValueName{index, *key}.Encode(), value).second
                            : IsSeparate(*key, index);
  if (!separate) return stored;
  stored.remove_suffix(value.size());
  reference_ = ValueReference{index, stored, value.size()}.Encode();
  return reference_;
}

// An older value recurs in a record with a new TTL, and in a past row if it was in memory.
bool ValueSeparator::IsSeparate(std::string_view key, raft::Index mod_index) const {
  rocksdb::PinnableSlice stored;
  if (!db_.Get(rocksdb::ReadOptions(), db_.DefaultColumnFamily(), key, &stored).ok()) return false;
  return RefersTo(stored.ToStringView(), mod_index);
}

}  // namespace quorate::storage
