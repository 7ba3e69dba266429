// Remembers which work has lately occupied a queue that requests share, so that a trace can say
// what a request waited behind.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "src/server/protocol/request.h"

namespace quorate::raft {
class Raft;
}
namespace quorate::storage {
struct Applied;
}

namespace quorate::server {

// A request, or background work, that others have waited for.
struct Blocker {
  const char* activity = "";  // the name of an operation, or a description of background work
  bool is_background = false;
  // One request needed so much CPU time that a busy machine does not explain its duration.
  bool is_expensive = false;
  std::string user{};
  std::string client{};  // these three are empty for a write that another node received
  std::string request_id{};
  std::string address{};  // of its connection
  KeyPrefix key{};

  // Whether it is the same kind of work from the same sender.
  bool IsLike(const Blocker& other) const;
  bool IsLike(const Request& request) const;
  // Whether a request has waited behind its own caller's work, as far as this node can tell.
  bool IsFromSenderOf(const Request& request) const;
  // "delete_range by user batch (request 7d2mx-6jq)". It omits the key, for support bundles.
  std::string Describe() const;
};

// Describes an applied entry that belongs to no request at this node: another leader's write, or
// background work. Returns nullopt for other entries.
std::optional<Blocker> BlockerOfEntry(const raft::Raft& core, const storage::Applied& applied);

// For the event loop's thread. Its memory is bounded, and it covers at least ten seconds.
class BlockerLog {
 public:
  struct Work {
    raft::Duration took{0};
    raft::Duration cpu{0};  // measured, or estimated from the rows and bytes
  };

  // Records work that has ended at `now`.
  void Add(const Request& request, const Work& work, raft::Time now);
  void Add(const Blocker& blocker, const Work& work, raft::Time now);

  // An expensive write counts from its start, because others may time out before it ends.
  void OnStarted(std::uint64_t ticket, const Request& request, bool is_expensive, raft::Time now);
  // Call it after each attempt of a write. `request` is null if its deadline has passed.
  void OnEnded(std::uint64_t ticket, const Request* request, const Work& work, raft::Time now);
  // After a change of leader, the end of a started write may never be reported.
  void ForgetStarted() { started_.clear(); }

  struct Found {
    std::shared_ptr<const Blocker> blocker{};  // null if no work explains enough of the wait
    raft::Duration delay{0};                   // the part that it, and work like it, explains
  };
  // Returns the work that explains most of a wait of `request`. `includes_rests` is for the write
  // queue, which rests after expensive writes.
  Found Find(const Request& request, raft::Duration wait, bool includes_rests,
             raft::Time now) const;

 private:
  // Tells a request from all others, so that it never blocks itself.
  struct Origin {
    const Client* client = nullptr;
    std::uint64_t frame_id = 0;
    raft::Time received{0};  // a new client may have the address of an earlier one
    bool operator==(const Origin&) const = default;
  };
  // One sender's work of one kind in a slice of time, represented by its longest piece.
  struct Share {
    std::shared_ptr<const Blocker> blocker;
    Origin origin{};
    raft::Duration longest{0};
    raft::Duration total{0};
    raft::Time ended{0};
  };
  struct Started {
    std::uint64_t ticket = 0;
    std::shared_ptr<const Blocker> blocker;
    Origin origin;
    raft::Time at{0};
  };

  static Origin OriginOf(const Request& request) {
    return {request.client.get(), request.frame_id, request.received};
  }
  template <typename Source>
  void AddToSlice(const Source& source, const Origin& origin, const Work& work, raft::Time now);
  template <typename Source>
  Share* ShareFor(const Source& source, raft::Duration took, raft::Time now);

  std::deque<Share> shares_;  // ordered by slice. The last `slice_shares_` are the current one's
  std::size_t slice_shares_ = 0;
  raft::Time slice_ends_{0};
  std::vector<Started> started_;  // oldest first. The scheduler's windows limit their number
};

}  // namespace quorate::server
