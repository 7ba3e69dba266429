// The peer addresses at which the HTTP and etcd ports reach the other members. A member has none
// until a handshake with it has succeeded.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "client/common/mutex.h"
#include "raft/types.h"

namespace quorate::server {

// Thread-safe. The peer transport fills it, and the threads of the ports read it.
class ForwardingTable {
 public:
  // Both use an empty string for a member without such an address.
  void Set(raft::NodeId member, std::string address) QUORATE_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    if (address.empty()) {
      addresses_.erase(member);
    } else {
      addresses_[member] = std::move(address);
    }
  }
  std::string Find(raft::NodeId member) const QUORATE_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    const auto found = addresses_.find(member);
    return found == addresses_.end() ? "" : found->second;
  }

 private:
  mutable Mutex mutex_;
  std::map<raft::NodeId, std::string> addresses_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::server
