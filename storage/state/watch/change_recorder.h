// A KeySpace decorator that records every key change in the ChangeLog and, under the history
// prefix, in the History. No command can therefore change a key without them. Applier thread only.
#pragma once

#include <memory>
#include <memory_resource>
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
  ChangeRecorder(KeySpace& keys, ChangeLog& log, History& history)
      : keys_(keys), log_(log), history_(history) {}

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

  Result<std::optional<Record>> Get(std::string_view key) const override;
  Result<std::optional<Record>> Peek(std::string_view key) const override { return keys_.Get(key); }
  Result<std::optional<std::string>> GetRow(std::string_view name) const override {
    return keys_.GetRow(name);
  }
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override {
    return keys_.NewCursor(family, first, last);
  }

  void Put(std::string_view key, const RecordHead& head, std::string_view value) override;
  void ReplaceRecord(std::string_view key, const RecordHead& head, std::string_view value,
                     const Record& current) override;
  void Delete(std::string_view key) override;
  void DeleteRecord(std::string_view key, const RecordHead& head, std::string_view value) override;
  void DeleteShared(std::string_view key, const SharedRecord& current) override;
  bool PutCreatedKey() const override { return created_key_; }
  bool StepIsFull() const override;
  Work work() const override { return keys_.work(); }
  void PutRow(std::string_view name, std::string_view value) override { keys_.PutRow(name, value); }
  void DeleteRow(std::string_view name) override { keys_.DeleteRow(name); }

 private:
  struct Replaced {
    RecordHead head;
    std::string_view value;
  };

  std::optional<std::string_view> KnownValue(std::string_view key) const;
  bool ShouldShare(std::string_view key, std::string_view value) const;
  // These two return the value if they have stored it in a shared buffer, and otherwise nothing.
  Bytes Store(std::string_view key, const RecordHead& head, std::string_view value);
  Bytes AddToHistory(std::string_view key, const RecordHead* previous, std::string_view value);
  // The value is in `known_` or in `buffer`.
  std::optional<Replaced> ReadReplaced(std::string_view key, std::string& buffer);
  void PutCovered(std::string_view key, const RecordHead& head, std::string_view value,
                  const std::optional<Replaced>& replaced);

  CountingKeySpace keys_;
  ChangeLog& log_;
  History& history_;
  raft::Index index_ = 0;
  bool created_key_ = false;
  Status status_;
  // The encoded records that the current entry has read. An absent key has an empty one.
  mutable ScratchMap<std::pmr::string> known_;
  mutable std::size_t known_bytes_ = 0;
};

}  // namespace quorate::storage
