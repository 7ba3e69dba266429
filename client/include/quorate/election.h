// Leader election among the processes of an application. It is unrelated to the cluster's own
// leader (members.h).
//
//   quorate::Election election(client, "services/scheduler");
//   auto leader = election.Campaign("10.0.0.7:8080");  // waits until this process is elected
//   while (leader && !leader->lost()) Schedule(leader->fencing_token());
//
// An election is a lock (lock.h) whose holder publishes a value. Candidates are elected in the
// order in which they began to campaign.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "quorate/callback.h"
#include "quorate/lock.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "quorate/session.h"
#include "quorate/string_arg.h"
#include "quorate/watch.h"
#include "quorate/write.h"

namespace quorate {

class Client;

inline constexpr std::size_t kMaxElectionValueBytes = 64 << 10;

// The leader of an election. `found` is false while there is none.
using LeaderInfo = LockHolder;

// The fields are as in LockOptions, except that a campaign waits without limit by default.
struct ElectionOptions {
  std::chrono::milliseconds wait = kWaitForever;
  std::chrono::milliseconds ttl = kDefaultLockTtl;
  Callback<void()> on_lost{};
  quorate::Cancellation cancellation{};
  Callback<void(const LeaderInfo&)> on_wait{};
  std::uint64_t node = 0;
  quorate::Session session{};

  ElectionOptions& Wait(std::chrono::milliseconds value) { return wait = value, *this; }
  ElectionOptions& Ttl(std::chrono::milliseconds value) { return ttl = value, *this; }
  ElectionOptions& OnLost(Callback<void()> value) { return on_lost = std::move(value), *this; }
  ElectionOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  ElectionOptions& OnWait(Callback<void(const LeaderInfo&)> value) {
    return on_wait = std::move(value), *this;
  }
  ElectionOptions& Node(std::uint64_t value) { return node = value, *this; }
  ElectionOptions& Session(const quorate::Session& value) { return session = value, *this; }
};

// The result of a successful campaign. Destroying it resigns. The methods are as in Lock.
class ElectedLeader {
 public:
  ElectedLeader() = default;  // does not lead
  explicit ElectedLeader(Lock lock) : lock_(std::move(lock)) {}

  explicit operator bool() const { return bool(lock_); }
  bool lost() const { return lock_.lost(); }
  std::stop_token stop_token() const { return lock_.stop_token(); }
  // Increases with each leader, and stays the same when the leader proclaims a new value.
  std::uint64_t fencing_token() const { return lock_.fencing_token(); }
  Compare Held() const { return lock_.Held(); }
  const Session& session() const { return lock_.session(); }
  // Does not wait for the cluster, but Client::Resign() does.
  void Resign() { lock_.Release(); }
  void StopAndWait() { lock_.StopAndWait(); }

 private:
  Lock lock_;
};

// The blocking election calls of a Client (client.h), bound to one name. The client must outlive
// this handle. Thread-safe.
class Election {
 public:
  Election(Client& client, StringViewArg name) : client_(&client), name_(name) {}

  const std::string& name() const { return name_; }

  [[nodiscard]] Result<ElectedLeader> Campaign(StringViewArg value,
                                               const ElectionOptions& o = {}) const;
  Result<WriteReply> Proclaim(const ElectedLeader& leader, StringViewArg value,
                              const CallOptions& o = {}) const;
  Result<WriteReply> Resign(const ElectedLeader& leader, const CallOptions& o = {}) const;
  Result<LeaderInfo> Leader(const ReadOptions& o = {}) const;
  Result<LeaderInfo> Observe(const Callback<bool(const LeaderInfo&)>& each,
                             const WatchOptions& o = {}) const;

 private:
  Client* client_;
  std::string name_;
};

}  // namespace quorate
