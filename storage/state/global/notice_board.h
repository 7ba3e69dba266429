// The global settings and the open notices, as the event loop sees them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/key_set.h"
#include "base/range_index.h"
#include "client/common/mutex.h"
#include "raft/types.h"
#include "storage/state/global/locality.h"

namespace quorate::storage {

struct GlobalSettings {
  GlobalSettings() = default;
  GlobalSettings(std::vector<std::string> sorted_prefixes, raft::Duration write_wait);

  std::vector<std::string> prefixes;
  raft::Duration wait{0};  // 0 while there is no prefix
  KeySet keys{{}, true};   // under the prefixes
};

// The applier updates it after each batch, once the batch's writes can be read, and before it
// reports them as applied. Thread-safe.
class NoticeBoard {
 public:
  // Opens the notice of that log index, or closes it if the keys are null.
  using Change = std::pair<raft::Index, std::shared_ptr<const KeySet>>;

  void Update(std::shared_ptr<const GlobalSettings> settings, std::span<const Change> changes);

  // Returns null while there is no prefix.
  std::shared_ptr<const GlobalSettings> settings() const;
  std::size_t open_notices() const;
  // `age` is that of the newest anchor that the applier has reported as applied. The caller reads
  // the records afterwards, and must still check that none of them can expire.
  Locality Judge(std::span<const KeySet::Span> spans, std::optional<raft::Duration> age) const;

 private:
  struct Notice {
    std::shared_ptr<const KeySet> keys;
    RangeIndex::Id first_id = 0;  // its spans have consecutive IDs
  };

  void Open(raft::Index index, std::shared_ptr<const KeySet> keys) QUORATE_REQUIRES(mutex_);
  void Close(raft::Index index) QUORATE_REQUIRES(mutex_);

  std::atomic<bool> has_prefixes_{false};  // spares other clusters the lock
  mutable Mutex mutex_;
  std::shared_ptr<const GlobalSettings> settings_ QUORATE_GUARDED_BY(mutex_);
  std::map<raft::Index, Notice> notices_ QUORATE_GUARDED_BY(mutex_);
  RangeIndex announced_ QUORATE_GUARDED_BY(mutex_);
  RangeIndex::Id next_id_ QUORATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate::storage
