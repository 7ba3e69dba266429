// What commands work on: the keys, and the state's own rows beside them.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/bytes.h"
#include "storage/state/readable_state.h"
#include "storage/state/state_machine.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {

// A batch of changes that sees itself: reads have what was changed before. RocksDB in the server
// (ChangeSet), a map in the simulator, and what a transaction has done so far. For one thread.
//
// A log entry writes each key at most once, because history has one row for a key and an index.
class KeySpace : public ReadableState {
 public:
  // Like GetShared() without the value, for a caller that passes the record back if it writes the
  // key. The key space then need not remember it for watchers.
  virtual Result<std::optional<SharedRecord>> Peek(std::string_view key) const {
    return GetShared(key, /*with_value=*/false);
  }
  // A record with the mod_index of an earlier entry is no new version: only its TTL has changed.
  virtual void Put(std::string_view key, const RecordHead& head, std::string_view value) = 0;
  // Like Put(), for a caller that has the key's current record.
  virtual void ReplaceRecord(std::string_view key, const RecordHead& head, std::string_view value,
                             const SharedRecord& /*current*/) {
    Put(key, head, value);
  }
  virtual void Delete(std::string_view key) = 0;
  // Like Delete(), for a caller that has the key's current record, which history then need not
  // read again.
  virtual void DeleteRecord(std::string_view key, const SharedRecord& /*current*/) { Delete(key); }
  // Whether the key of the last Put() existed, if that is known. Only history reads that record.
  virtual std::optional<bool> PutReplacedKey() const { return std::nullopt; }
  // True once the current entry has copied wire::kMaxVisitedBytes of replaced records into history.
  // A command that deletes in steps then leaves the remaining keys to its next step.
  virtual bool StepIsFull() const { return false; }
  // What the current entry has read and written so far, if this key space counts it.
  virtual Work work() const { return {}; }

  // Like Put(), but may keep the buffer instead of a copy.
  virtual void PutShared(std::string_view key, const SharedRecord& record) {
    Put(key, record.head, record.value());
  }
  // Stores the record that the current entry replaces. With `share`, it may keep the buffer.
  virtual void PutPastRow(std::string_view name, const SharedRecord& record, bool /*share*/) {
    QUORATE_ASSERT(!record.unread, "a key space that leaves values unread stores references");
    PutRow(name, record.stored.view());
  }

  // db/engine.h lists the kinds of rows.
  virtual void PutRow(std::string_view name, std::string_view value) = 0;
  virtual void DeleteRow(std::string_view name) = 0;
};

}  // namespace quorate::storage
