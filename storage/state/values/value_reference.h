// Long values are stored once, in log order, so that compactions of keys do not rewrite them. Only
// RocksDB's tables and the past rows in memtables hold references. Reading order:
//
//   value_reference.h   this file: the names of values, and the references that replace them
//   value_store.h       their column family
//   value_separator.h   separates the values during a flush
//   snapshot_set.h      the states that readers still use
//   value_holders.h     finds out whether any of those states needs a value
//   deferred_values.h   the replaced values that watchers may ask for, with deferred_loader.h
//   sweep_plan.h        chooses the tables that db/space/value_sweeper.h rewrites
//
//   name of a value   mod_index (8 bytes, big-endian) KEY
//   reference         0 1 0 value_bytes (varint) PREFIX
//
// PREFIX is the record without its value (stored_record.h). No record starts like a reference.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

// A log entry writes each key at most once, so the value with a given name never changes.
struct ValueName {
  raft::Index mod_index = 0;
  std::string_view key;

  static std::optional<ValueName> Parse(std::string_view encoded);
  std::string Encode() const;
};

struct ValueReference {
  static constexpr std::string_view kMarker{"\0\1\0", 3};

  raft::Index mod_index = 0;
  std::string_view prefix;
  std::size_t value_bytes = 0;

  // `stored` is a record or a past row. Returns nullopt if it is not a reference.
  static std::optional<ValueReference> Parse(std::string_view stored);
  std::string Encode() const;
};

// Whether a record or past row refers to the value that its key got at `mod_index`.
bool RefersTo(std::string_view stored, raft::Index mod_index);

// True for records and past rows. No other row refers to a value.
bool HoldsRecord(Family family, std::string_view name);
// Returns the user's key in such a name, or nullopt if it is malformed.
std::optional<std::string> KeyOfHolder(Family family, std::string_view name);

// Only the first past row of a key from the returned index on can refer to the value that was
// written at `mod_index`. The rows below `removed_below` are tombstones, which are slow to skip.
raft::Index FirstPastHolder(raft::Index mod_index, raft::Index removed_below);

}  // namespace quorate::storage
