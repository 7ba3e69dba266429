#include "storage/state/db/checkpoint_rows.h"

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>

#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "storage/state/commands/sessions.h"
#include "storage/state/db/row_block.h"
#include "storage/state/env/open_iterator.h"
#include "storage/state/history/history_rows.h"
#include "storage/state/stored_record.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage {
namespace {

// For each level, and each table of level 0.
constexpr std::size_t kCheckpointReadaheadBytes = 128 << 10;

// Returns nullopt if a restore brings this row back. Otherwise no row before the result matters.
std::optional<std::string_view> EndOfUnrestoredRows(std::string_view name) {
  if (name.starts_with(kChangeRows)) return kChangeRowsEnd;
  if (name.starts_with(kPastRows)) return kPastRowsEnd;
  if (!name.starts_with(Sessions::kAllRows) || name == Sessions::kClockRow) return std::nullopt;
  return name < Sessions::kClockRow ? Sessions::kClockRow : Sessions::RowsEnd();
}

// The restore raises the floor.
Result<std::string> HistoryStateWithoutChanges(std::string_view row) {
  Result<HistoryState> state = DecodeHistoryState(std::string(row));
  if (!state) return Forward(state);
  HistoryStatus& status = state->status;
  status.changes = status.bytes = 0;
  status.imported_through = status.resumed_at = 0;
  return EncodeHistoryState(*state);
}

struct RecordFate {
  bool restored = false;
  std::optional<raft::Index> value_index{};  // in the name of its separate value, if it has one
};

Result<RecordFate> FateOfRecord(std::string_view stored) {
  const std::optional<ValueReference> reference = ValueReference::Parse(stored);
  if (reference) stored = reference->prefix;
  const std::optional<RecordHead> head = TakeRecordHead(stored);
  if (!head) return FailForm();
  RecordFate fate{.restored = head->owner == 0};
  if (reference) fate.value_index = reference->mod_index;
  return fate;
}

class CheckpointRows final : public LiveRows {
 public:
  CheckpointRows(std::string directory, const DatabaseOptions& options,
                 std::weak_ptr<const Engine> origin)
      : directory_(std::move(directory)), options_(options), origin_(std::move(origin)) {}

  Result<std::string> ReadBlock(RowPlace& place) override {
    Result<std::string> block = ReadNonEmptyBlock(place);
    if (block && !block->empty()) return block;
    iterator_.reset();
    engine_.reset();
    const std::shared_ptr<const Engine> origin = origin_.lock();
    if (!block && origin != nullptr) origin->corruption().Note(block.error());
    return block;
  }

 private:
  Result<std::string> ReadNonEmptyBlock(RowPlace& place) {
    while (place.part < kRowParts) {
      RowBlockWriter block(static_cast<RowPart>(place.part));
      QUORATE_RETURN_IF_ERROR(MoveTo(place));
      QUORATE_RETURN_IF_ERROR(Fill(block));
      place = place_;
      if (!block.empty()) return block.Finish();
    }
    if (place.unread_values == 0) return std::string();
    return Fail(ErrorCode::kCorrupt, "the value of a key is missing from " + directory_);
  }

  Status MoveTo(const RowPlace& place) {
    if (iterator_ != nullptr && place == place_) return {};
    QUORATE_RETURN_IF_ERROR(Open());
    place_ = place;
    iterator_ = NewIteratorOver(static_cast<RowPart>(place.part));
    iterator_->Seek(place.name);
    return {};
  }

  Status Open() {
    if (engine_ != nullptr) return {};
    const std::shared_ptr<const Engine> origin = origin_.lock();
    Result<std::unique_ptr<Engine>> opened =
        OpenEngineToRead(directory_, options_, origin != nullptr ? origin->block_cache : nullptr);
    if (!opened) return Forward(opened);
    engine_ = std::move(*opened);
    return {};
  }

  std::unique_ptr<rocksdb::Iterator> NewIteratorOver(RowPart part) const {
    rocksdb::ColumnFamilyHandle* const family =
        part == RowPart::kValues
            ? engine_->values->family()
            : &engine_->Of(part == RowPart::kRecords ? Family::kRecords : Family::kRows);
    if (family == nullptr) return std::unique_ptr<rocksdb::Iterator>(rocksdb::NewEmptyIterator());
    rocksdb::ReadOptions read;
    read.fill_cache = false;
    read.readahead_size = kCheckpointReadaheadBytes;
    return OpenIterator(*engine_->db, read, *family);
  }

  // Adds rows until the block is full or its part ends, and sets `place_` to the next block.
  // With small rows, the calls in this loop would cost more than the copying.
  [[gnu::flatten]] Status Fill(RowBlockWriter& block) {
    while (iterator_->Valid() && !block.full()) QUORATE_RETURN_IF_ERROR(Step(block));
    if (!iterator_->status().ok()) return FailRocksDb(iterator_->status(), "reading " + directory_);
    if (iterator_->Valid()) {
      place_.name = iterator_->key().ToString();
      return {};
    }
    iterator_.reset();
    ++place_.part;
    place_.name.clear();
    return {};
  }

  Status Step(RowBlockWriter& block) {
    const std::string_view name = iterator_->key().ToStringView();
    const std::string_view stored = iterator_->value().ToStringView();
    if (block.part() == RowPart::kRecords) {
      QUORATE_RETURN_IF_ERROR(CopyIfRestored(name, stored, block));
    } else if (block.part() == RowPart::kValues) {
      QUORATE_RETURN_IF_ERROR(CopyIfReferenced(name, stored, block));
    } else if (const std::optional<std::string_view> end = EndOfUnrestoredRows(name)) {
      iterator_->Seek(*end);
      return {};
    } else if (name == kHistoryStateRow) {
      const Result<std::string> state = HistoryStateWithoutChanges(stored);
      if (!state) return Forward(state);
      block.Add(name, *state);
    } else {
      block.Add(name, stored);
    }
    iterator_->Next();
    return {};
  }

  Status CopyIfRestored(std::string_view key, std::string_view stored, RowBlockWriter& block) {
    const Result<RecordFate> fate = FateOfRecord(stored);
    if (!fate) return Forward(fate);
    if (!fate->restored) return {};
    if (fate->value_index) ++place_.unread_values;
    block.Add(key, stored);
    return {};
  }

  // Values are read in their stored order, because the order of their keys would need random reads
  // of most of the database. The records that refer to them are much smaller.
  Status CopyIfReferenced(std::string_view name, std::string_view value, RowBlockWriter& block) {
    const std::optional<ValueName> parsed = ValueName::Parse(name);
    if (!parsed) return FailForm();
    rocksdb::PinnableSlice stored;
    const rocksdb::Status found =
        engine_->db->Get(rocksdb::ReadOptions(), engine_->data.get(), parsed->key, &stored);
    if (found.IsNotFound()) return {};
    if (!found.ok()) return FailRocksDb(found, "reading " + directory_);
    const Result<RecordFate> fate = FateOfRecord(stored.ToStringView());
    if (!fate) return Forward(fate);
    if (!fate->restored || fate->value_index != parsed->mod_index) return {};
    --place_.unread_values;
    block.Add(name, value);
    return {};
  }

  const std::string directory_;
  const DatabaseOptions options_;
  const std::weak_ptr<const Engine> origin_;
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<rocksdb::Iterator> iterator_;  // null, or at `place_`
  RowPlace place_;
};

}  // namespace

std::unique_ptr<LiveRows> MakeCheckpointRows(std::string directory, const DatabaseOptions& options,
                                             std::weak_ptr<const Engine> origin) {
  return std::make_unique<CheckpointRows>(std::move(directory), options, std::move(origin));
}

}  // namespace quorate::storage
