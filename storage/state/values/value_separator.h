// Replaces the long values of one flush by references.
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "raft/types.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

// A new reference to an older value only ever continues one that the database holds. A value that
// has lost its last reference therefore never gets another, and can be swept.
class ValueSeparator {
 public:
  // `db` holds the state at index `flushed`.
  ValueSeparator(rocksdb::DB& db, raft::Index flushed, std::size_t min_bytes)
      : db_(db), flushed_(flushed), min_bytes_(min_bytes) {}

  // Returns what the table stores in place of `stored`, which must outlive this object. The result
  // is valid until the next call.
  std::string_view Separate(Family family, std::string_view name, std::string_view stored);
  // The values that must be stored with those references, by name.
  const std::map<std::string, std::string_view>& new_values() const { return new_values_; }

 private:
  bool IsSeparate(std::string_view key, raft::Index mod_index) const;

  rocksdb::DB& db_;
  const raft::Index flushed_;
  const std::size_t min_bytes_;
  std::string reference_;
  std::map<std::string, std::string_view> new_values_;
};

}  // namespace quorate::storage
