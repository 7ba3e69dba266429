#include "storage/state/values/value_holders.h"

#include <limits>
#include <utility>

#include "storage/state/env/open_iterator.h"
#include "storage/state/history/history_rows.h"

namespace quorate::storage {

void ValueHolders::Add(State state) {
  Reader& reader = readers_.emplace_back(Reader{std::move(state)});
  reader.read.snapshot = reader.state.snapshot.get();
}

ValueUse ValueHolders::Find(std::string_view encoded_name) {
  const std::optional<ValueName> name = ValueName::Parse(encoded_name);
  if (!name) return {};
  ValueUse newest;
  for (Reader& reader : readers_) {
    if (reader.state.index < name->mod_index) break;
    const ValueUse use = FindIn(reader, *name);
    if (&reader == &readers_.front()) newest = use;
    if (!use.IsGarbage()) return newest.IsGarbage() ? ValueUse() : newest;
  }
  return newest;
}

ValueUse ValueHolders::FindIn(Reader& reader, const ValueName& name) {
  using Kind = ValueUse::Kind;
  rocksdb::PinnableSlice record;
  const auto status = db_.Get(reader.read, db_.DefaultColumnFamily(), name.key, &record);
  corruption_.Note(status);
  if (!status.ok() && !status.IsNotFound()) return {};
  if (status.ok() && RefersTo(record.ToStringView(), name.mod_index)) return {Kind::kCurrent};
  const ValueUse garbage{status.ok() ? Kind::kOverwritten : Kind::kDeleted};
  return FindPastRow(reader, name).value_or(garbage);
}

std::optional<ValueUse> ValueHolders::FindPastRow(Reader& reader, const ValueName& name) {
  const std::optional<raft::Index> from = reader.state.past_from;
  if (!from) return std::nullopt;
  reader.last = PastRow(name.key, std::numeric_limits<raft::Index>::max());
  reader.bound = reader.last;
  if (reader.past == nullptr || !reader.past->status().ok()) {
    rocksdb::ReadOptions bounded = reader.read;
    bounded.iterate_upper_bound = &reader.bound;
    reader.past = OpenIterator(db_, bounded, rows_);
  }
  rocksdb::Iterator& row = *reader.past;
  row.Seek(PastRow(name.key, FirstPastHolder(name.mod_index, *from)));
  corruption_.Note(row.status());
  if (!row.status().ok()) return ValueUse();
  if (!row.Valid() || !RefersTo(row.value().ToStringView(), name.mod_index)) return std::nullopt;
  std::string key;
  return ValueUse{ValueUse::Kind::kPast, ParsePastRow(row.key().ToStringView(), key).value_or(0)};
}

}  // namespace quorate::storage
