// src/server/watch: holds waiting watches, and matches them with changed keys.
// service/watch_handler.h uses these parts.
//
//   watch_set.h        the waiting watches, by key range and by deadline
//   watch_schedule.h   the order of replies, and their share of the event loop's time
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/range_index.h"
#include "raft/types.h"
#include "src/server/protocol/request.h"
#include "storage/state/watch/change_log.h"
#include "storage/state/watch/watch_page.h"

namespace quorate::server {

// A request that is answered once a key in [first, last) has changed. An empty `last` means no
// upper bound.
struct Watch {
  Request request;
  std::string first;
  std::string last;
  bool has_from = false;
  bool previous = false;  // the reply includes the previous values
  raft::Index from = 0;   // only changes after this index count
  raft::Time since{0};    // when the request arrived
  memory::Charge memory{};
  ScopedCount client_bytes{};                        // counts in Client::watch_bytes
  ScopedCount client_count{};                        // counts in Client::watches
  std::optional<storage::SkippedChanges> partial{};  // as in storage::WatchedRange
  bool allow_split = false;                          // likewise
  bool index_only = false;                           // as in wire::WatchRequest
  raft::Index answer_at = 0;  // if not 0, it is also answered once this index is applied
};

// The waiting watches. For the event loop's thread. Each call does a bounded amount of work,
// however many watches and changes there are.
class WatchSet {
 public:
  // One call removes at most this many watches.
  static constexpr std::size_t kMaxTaken = 2'048;
  // One Match() examines this many changes, and the rest of the entry that it has reached.
  static constexpr std::size_t kMaxChanges = 8'192;

  bool empty() const { return by_id_.empty(); }
  std::size_t size() const { return by_id_.size(); }
  // Changes up to this index affect none of the watches.
  raft::Index matched() const { return matched_; }

  void Add(Watch watch);
  // Moves the watches that changes up to `applied` affect to `found`, and advances the `from` of
  // each to just before its change. A watch also counts as affected if its changes were compacted,
  // or if `applied` has reached its `answer_at`. Returns false if it reached a limit and must be
  // called again.
  bool Match(const storage::ChangeLog& changes, raft::Index applied, std::vector<Watch>& found);
  // Moves the watches that contain `key` to `found`. Returns false if `found` is full.
  bool Take(std::string_view key, std::vector<Watch>& found);
  // Moves the watches whose deadline has passed to `found`. With raft::Time::max(), every watch
  // qualifies.
  void TakeExpired(raft::Time now, std::vector<Watch>& found);
  // Discards the watches of closed connections. Unlike the other calls, it visits all watches.
  void DropOrphans();
  raft::Time NextDeadline() const {
    return deadlines_.empty() ? raft::Time::max() : deadlines_.begin()->first;
  }

 private:
  using Id = RangeIndex::Id;
  struct Entry {
    Watch watch;
    std::multimap<raft::Time, Id>::iterator deadline{};
  };

  bool IndexBefore(raft::Index index, std::size_t& allowance);
  bool TakeDue(raft::Index applied, std::vector<Watch>& found);
  bool TakeCompacted(raft::Index compacted_through, std::vector<Watch>& found);
  Watch Remove(Id id);

  Id last_id_ = 0;
  raft::Index matched_ = 0;
  std::unordered_map<Id, Entry> by_id_;
  std::multimap<raft::Time, Id> deadlines_;
  RangeIndex ranges_;
  // Watches that start after `matched_`, ordered by their `from`. They enter `ranges_` only when
  // Match() gets there. Otherwise a change would again wake a watch that has just been answered.
  std::set<std::pair<raft::Index, Id>> ahead_;
  std::set<std::pair<raft::Index, Id>> by_answer_at_;  // the watches that have one
};

}  // namespace quorate::server
