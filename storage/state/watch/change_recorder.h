// A KeySpace decorator that records every key change in the ChangeLog and, under the history
// prefix, in the History. No command can therefore change a key without them. Applier thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/counting_state.h"
#include "storage/state/history/history.h"
#include "storage/state/key_space.h"
#include "storage/state/scratch_map.h"
#include "storage/state/watch/change_log.h"

namespace quorate::storage {

class ChangeRecorder final : public KeySpace {
 public:
  // `deferred` may be null if `keys` never leaves a value unread.
  ChangeRecorder(KeySpace& keys, ChangeLog& log, History& history,
                 DeferredValues* deferred = nullptr)
      : keys_(keys), log_(log), history_(history), deferred_(deferred) {}

  // Attributes the following changes to the entry at `index`. Call it for entries of every kind.
  void BeginEntry(raft::Index index) {
    log_.BeginEntry(index);
    history_.BeginEntry(index, keys_);
    index_ = index;
    known_.Clear();
    known_bytes_ = 0;
    keys_.ResetWork();
  }
  // A write under the prefix reads the record that it replaces. If such a read has failed, this is
  // its error, and the entry's changes must be discarded.
  const Status& status() const { return status_; }

  Result<std::optional<Record>> Get(std::string_view key) const override {
    return GetShared(key, /*with_value=*/true).transform(CopyRecord);
  }
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override;
  Result<std::optional<SharedRecord>> GetHead(std::string_view key) const override;
  Result<std::optional<SharedRecord>> Peek(std::string_view key) const override {
    return keys_.Peek(key);
  }
  Result<std::optional<std::string>> GetRow(std::string_view name) const override {
    return keys_.GetRow(name);
  }
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override {
    return keys_.NewCursor(family, first, last);
  }
  const ReadableState& Uncounted() const override { return keys_.Uncounted(); }

  void Put(std::string_view key, const RecordHead& head, std::string_view value) override;
  void ReplaceRecord(std::string_view key, const RecordHead& head, std::string_view value,
                     const SharedRecord& current) override;
  void Delete(std::string_view key) override;
  void DeleteRecord(std::string_view key, const SharedRecord& current) override;
  std::optional<bool> PutReplacedKey() const override { return replaced_key_; }
  bool StepIsFull() const override;
  Work work() const override { return keys_.work(); }
  void PutRow(std::string_view name, std::string_view value) override { keys_.PutRow(name, value); }
  void DeleteRow(std::string_view name) override { keys_.DeleteRow(name); }

 private:
  Result<std::optional<SharedRecord>> Remember(std::string_view key,
                                               Result<std::optional<SharedRecord>> found) const;
  const SharedRecord* KnownRecord(std::string_view key) const;
  bool ShouldShare(std::string_view key, std::size_t value_bytes) const;
  // These two return the value if they have stored it in a shared buffer, and otherwise nothing.
  Bytes Store(std::string_view key, const RecordHead& head, std::string_view value);
  Bytes AddToHistory(std::string_view key, const SharedRecord* previous);
  // Completes `change` with the value of `previous`, which may be null.
  void AddToLog(KeyChange change, const SharedRecord* previous, SharedValues shared);
  std::optional<SharedRecord> ReadReplaced(std::string_view key);
  void PutCovered(std::string_view key, const RecordHead& head, std::string_view value,
                  const SharedRecord* replaced);

  CountingKeySpace keys_;
  ChangeLog& log_;
  History& history_;
  DeferredValues* const deferred_;
  raft::Index index_ = 0;
  std::optional<bool> replaced_key_;
  Status status_;
  // The records that the current entry has read. Each saves a counted read, so the choice of
  // records must not depend on which values are separate.
  mutable ScratchMap<std::optional<SharedRecord>> known_;
  mutable std::size_t known_bytes_ = 0;
};

}  // namespace quorate::storage
