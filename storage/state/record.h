// A key's value and the metadata that is stored with it.
#pragma once

#include <cstdint>
#include <string>

#include "raft/types.h"

namespace quorate::storage {

struct RecordHead {
  raft::Index mod_index = 0;      // the log index of the write that stored the value
  std::uint64_t owner = 0;        // the session that the key is attached to, or 0
  std::uint64_t deadline_us = 0;  // when the key expires on the cluster clock, or 0
  // Only keys with history keep these two across writes. Any other record is read with
  // create_index = mod_index and version = 1, which is where its history would begin, and which no
  // reply may show. ChangeRecorder sets both, so commands need not.
  raft::Index create_index = 0;
  std::uint64_t version = 0;
  std::uint64_t lease = 0;  // the lease that the key is attached to, or 0

  // True if the key can be deleted by a command that does not name it.
  bool MayExpire() const { return owner != 0 || deadline_us != 0 || lease != 0; }
  friend bool operator==(const RecordHead&, const RecordHead&) = default;
};

struct Record : RecordHead {
  std::string value;

  friend bool operator==(const Record&, const Record&) = default;
};

// Returns `head` with the create_index and version of the write that follows `previous`, which is
// null if the key was absent or has no history.
inline RecordHead NextVersion(RecordHead head, const RecordHead* previous) {
  head.create_index = previous != nullptr ? previous->create_index : head.mod_index;
  head.version = previous != nullptr ? previous->version + 1 : 1;
  return head;
}

}  // namespace quorate::storage
