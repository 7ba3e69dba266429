// A gateway reads a very large result from history, after its write. The leader keeps a view of
// the state for those reads, so that no compaction can overtake them.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/server/protocol/request.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

struct KeptView {
  // Whether it can answer a read of [first, last) as of `index`. It may wait for the disk.
  storage::Result<bool> CanRead(std::string_view first, std::string_view last,
                                raft::Index index) const;

  std::shared_ptr<const storage::StateMachine> state;  // keeps the view's files
  std::unique_ptr<storage::StateView> view;
  // History has not been switched on or off between this index and the view.
  std::optional<raft::Index> recorded_since;
};

// For the event loop's thread. As with scan cursors, the database limits the memory of the views,
// and expires the oldest ones.
class KeptViews {
 public:
  // Far more than the large results that the gateways have memory for. The oldest view gives way.
  static constexpr std::size_t kMaxViews = 1'024;
  // A gateway reads its pages without pauses, so this only has to cover a slow link or disk.
  static constexpr raft::Duration kMaxIdle = std::chrono::seconds(10);

  // `write` is the index of a write of `client`, which must be a member's gateway.
  void Keep(const Client& client, raft::Index write, KeptView view, raft::Time now);
  // Returns null unless the view exists, and `client` is a member's gateway for the same user.
  std::shared_ptr<const KeptView> Find(const Client& client, raft::Index write, raft::Time now);
  // Call it once a second.
  void Sweep(raft::Time now);

 private:
  struct Entry {
    std::string user;
    std::shared_ptr<const KeptView> view;
    raft::Time last_used{0};
  };

  std::map<raft::Index, Entry> entries_;
};

}  // namespace quorate::server
