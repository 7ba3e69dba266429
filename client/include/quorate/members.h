// Cluster membership and membership changes.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/printing.h"
#include "quorate/string_arg.h"

namespace quorate {

enum class MemberRole : std::uint8_t {
  kNone,     // not a member, or removed
  kLearner,  // replicates the log and serves reads, but does not vote
  kVoter,
};

// "none", "learner", "voter".
std::string_view ToString(MemberRole role);

struct MemberInfo {
  std::uint64_t id = 0;
  std::string address;         // peer address, host:port
  std::string client_address;  // empty: not known
  MemberRole role = MemberRole::kNone;
  MemberRole next_role = MemberRole::kNone;  // after the change in progress
  std::string directory;                     // id of its data directory; empty: never reached
  bool connected = false;                    // to the node that answered
  std::uint32_t feature_version = 0;         // the highest that it supports; 0: not known
  // The remaining fields are set only if the leader answered.
  std::uint64_t match = 0;  // the last log index known to be on its disk
  std::uint64_t lag = 0;    // in entries
  std::string state;        // probe | replicate | snapshot; empty: the leader itself, or not known
  std::optional<std::chrono::microseconds> heard{};  // time since its last message
  bool keeps_up = false;                             // could vote without delaying writes
  // Where it serves the etcd API, such as "http://host:port". Any node sets this field. Empty: the
  // port is off, or the URL is not known.
  std::string etcd_url{};
  // The same for the HTTP API. Empty: it serves only its own machine, or the URL is not known.
  std::string http_url{};
};

struct MemberList {
  std::uint64_t index = 0;            // of the membership entry; 0: before the log's start
  bool committed = false;             // if false, it may still be rolled back
  bool joint = false;                 // the voters are changing (joint consensus)
  std::uint32_t feature_version = 0;  // the highest that all members support
  std::uint64_t node = 0;             // the node that answered
  std::uint64_t leader = 0;           // 0: not known to that node
  std::uint64_t term = 0;
  std::vector<MemberInfo> members;  // ascending by id
  bool frozen = false;              // writes are rejected; see MemberChange::Freeze()
};

// A change to one member, or to the whole cluster (Freeze and Thaw).
struct MemberChange {
  enum class Kind : std::uint8_t {
    kAdd = 1,
    kPromote,
    kDemote,
    kRemove,
    kMove,
    kRenew,
    kFreeze,
    kThaw
  };

  // Adds a learner. Start the node with `quorated --join`, before or after this change.
  static MemberChange Add(std::uint64_t id, StringViewArg address) {
    return {Kind::kAdd, id, std::string(address), {}};
  }
  // Makes a learner a voter. Fails with kNotNow until the learner has caught up.
  static MemberChange Promote(std::uint64_t id) { return {Kind::kPromote, id, {}, {}}; }
  static MemberChange Demote(std::uint64_t id) { return {Kind::kDemote, id, {}, {}}; }
  // Removes a member permanently. Its data directory can never rejoin.
  static MemberChange Remove(std::uint64_t id) { return {Kind::kRemove, id, {}, {}}; }
  // Changes a member's peer address.
  static MemberChange Move(std::uint64_t id, StringViewArg address) {
    return {Kind::kMove, id, std::string(address), {}};
  }
  // Replaces a learner's lost data directory, which `directory` names (MemberInfo::directory). That
  // directory can never rejoin. The next empty one that joins with this id takes its place.
  static MemberChange Renew(std::uint64_t id, StringViewArg directory) {
    return {Kind::kRenew, id, {}, std::string(directory)};
  }
  // Makes the data read-only from MemberList::index on, for example for a migration. Until Thaw(),
  // writes fail with kFrozen and no session ends.
  static MemberChange Freeze() { return {Kind::kFreeze, 0, {}, {}}; }
  static MemberChange Thaw() { return {Kind::kThaw, 0, {}, {}}; }

  Kind kind = Kind::kAdd;
  std::uint64_t id = 0;
  std::string address{};    // kAdd, kMove
  std::string directory{};  // kRenew
};

// The reply of Client::MoveLeader().
struct Leadership {
  std::uint64_t leader = 0;
  std::uint64_t term = 0;
};

}  // namespace quorate
