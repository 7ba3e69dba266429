#include "tests/sim/state/model_keys.h"

#include <utility>

#include "base/assert.h"
#include "storage/state/commands/leases/leases.h"
#include "storage/state/commands/sessions.h"
#include "storage/state/commands/ttl_expiry.h"
#include "storage/state/history/history.h"
#include "storage/state/stored_record.h"

namespace quorate::sim {
namespace {

std::string StoredForm(const storage::Record& record) {
  return storage::EncodeRecord(record, record.value);
}
std::string StoredForm(const std::string& row) {
  return row;
}

template <typename Map>
class MapCursor final : public storage::Cursor {
 public:
  MapCursor(const Map& map, std::string_view first, std::string_view last)
      : map_(map), last_(last), at_(map.lower_bound(first)) {}

  bool Valid() const override { return at_ != map_.end() && (last_.empty() || at_->first < last_); }
  std::string_view key() const override { return at_->first; }
  std::string_view stored() const override {
    if (!stored_) stored_ = StoredForm(at_->second);
    return *stored_;
  }
  void Next() override {
    ++at_;
    stored_.reset();
  }
  void Seek(std::string_view target) override {
    QUORATE_ASSERT(Valid() && target > key(), "a cursor only seeks forward");
    at_ = map_.lower_bound(target);
    stored_.reset();
  }
  storage::Status status() const override { return {}; }

 private:
  const Map& map_;
  const std::string last_;
  typename Map::const_iterator at_;
  mutable std::optional<std::string> stored_;
};

template <typename Map>
std::unique_ptr<storage::Cursor> NewMapCursor(const Map& map, std::string_view first,
                                              std::string_view last) {
  return std::make_unique<MapCursor<Map>>(map, first, last);
}

bool HasRowWithPrefix(const ModelState& state, std::string_view prefix) {
  const auto row = state.rows.lower_bound(prefix);
  return row != state.rows.end() && row->first.starts_with(prefix);
}

}  // namespace

storage::Result<std::optional<storage::Record>> ModelView::Get(std::string_view key) const {
  const auto record = state_.data.find(key);
  return record == state_.data.end() ? std::nullopt : std::optional(record->second);
}

storage::Result<std::optional<std::string>> ModelView::GetRow(std::string_view name) const {
  const auto row = state_.rows.find(name);
  return row == state_.rows.end() ? std::nullopt : std::optional(row->second);
}

storage::Result<std::unique_ptr<storage::Cursor>> ModelView::NewCursor(
    storage::Family family, std::string_view first, std::string_view last) const {
  return family == storage::Family::kRecords ? NewMapCursor(state_.data, first, last)
                                             : NewMapCursor(state_.rows, first, last);
}

// The record passes through its stored form, so that it has the fields that RocksDB would return.
void ModelKeys::Put(std::string_view key, const storage::RecordHead& head, std::string_view value) {
  std::optional<storage::Record> record = storage::DecodeRecord(storage::EncodeRecord(head, value));
  QUORATE_ASSERT(record.has_value(), "an encoded record can be decoded");
  state_.data.insert_or_assign(std::string(key), std::move(*record));
}

void ModelKeys::Delete(std::string_view key) {
  state_.data.erase(std::string(key));
}

void ModelKeys::PutRow(std::string_view name, std::string_view value) {
  state_.rows.insert_or_assign(std::string(name), std::string(value));
}

void ModelKeys::DeleteRow(std::string_view name) {
  state_.rows.erase(std::string(name));
}

ModelState Restored(ModelState state) {
  ModelKeys keys(state);
  storage::History history;
  storage::Leases leases;
  const bool loaded = history.Load(keys, state.at.index) && leases.Load(keys);
  QUORATE_ASSERT(loaded, "the rows of the history and of leases can be read");
  history.Invalidate(keys);
  const bool keep_clock = HasRowWithPrefix(state, storage::TtlExpiry::kRowPrefix) ||
                          HasRowWithPrefix(state, "idempotency/") || !leases.empty() ||
                          history.status().floor != 0;
  std::erase_if(state.rows, [keep_clock](const auto& row) {
    if (keep_clock && row.first == storage::Sessions::kClockRow) return false;
    return row.first.starts_with(storage::Sessions::kAllRows);
  });
  std::erase_if(state.data, [](const auto& entry) { return entry.second.owner != 0; });
  return state;
}

}  // namespace quorate::sim
