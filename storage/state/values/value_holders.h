// Finds the record or past row that refers to a separate value.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"
#include "storage/state/env/corruption_record.h"
#include "storage/state/values/snapshot_set.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage {

struct ValueUse {
  enum class Kind : std::uint8_t {
    kCurrent,      // by the key's record
    kPast,         // by a past row
    kKept,         // by an open view, or it is unknown after an error
    kOverwritten,  // garbage, and the key exists
    kDeleted,      // garbage, and the key does not exist
  };

  Kind kind = Kind::kKept;
  raft::Index replaced_at = 0;  // the index of the past row

  bool IsGarbage() const { return kind == Kind::kOverwritten || kind == Kind::kDeleted; }
};

// A crash recovers the newest flushed state, and a checkpoint has links of its own to the tables.
// A value is therefore garbage if neither that state nor one of an open view refers to it.
//
// A reference in a memtable needs no search. It was copied from a flushed record, which remains
// until the flush that also stores the copy. For one thread.
class ValueHolders {
 public:
  struct State {
    SharedSnapshot snapshot;
    raft::Index index = 0;
    std::optional<raft::Index> past_from;  // the index of its oldest past rows, if it has any
  };

  ValueHolders(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& rows, CorruptionRecord& corruption)
      : db_(db), rows_(rows), corruption_(corruption) {}

  // The newest state goes first.
  void Add(State state);
  ValueUse Find(std::string_view encoded_name);

 private:
  struct Reader {
    State state;
    std::string last{};
    rocksdb::Slice bound{};  // of `past`, at `last`
    rocksdb::ReadOptions read{};
    std::unique_ptr<rocksdb::Iterator> past{};
  };

  ValueUse FindIn(Reader& reader, const ValueName& name);
  std::optional<ValueUse> FindPastRow(Reader& reader, const ValueName& name);

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle& rows_;
  CorruptionRecord& corruption_;
  std::deque<Reader> readers_;
};

}  // namespace quorate::storage
