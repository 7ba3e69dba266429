// Publishes how many bytes of cached responses each session and each user holds, so that the leader
// can reject the largest holder first. What a command does never depends on it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "client/common/mutex.h"
#include "storage/state/state_machine.h"

namespace quorate::storage {

// Thread-safe.
class ResponseLedger {
 public:
  void Set(std::uint64_t session, std::string_view user, ResponseBytes bytes);
  void Remove(std::uint64_t session);
  void Clear();
  // The holder is `user`, or `session` if `user` is empty.
  HeldResponses HeldBy(std::string_view user, std::uint64_t session) const;
  // All sessions from `first` on, sorted.
  std::vector<std::uint64_t> SessionIds(std::uint64_t first) const;

 private:
  struct Entry {
    std::string user;
    ResponseBytes bytes;
  };

  void Resize(Entry& entry, ResponseBytes bytes) QUORATE_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::unordered_map<std::uint64_t, Entry> sessions_ QUORATE_GUARDED_BY(mutex_);
  std::map<std::string, ResponseBytes, std::less<>> users_ QUORATE_GUARDED_BY(mutex_);
  // The stored bytes of each large holder.
  std::multiset<std::uint64_t> large_sessions_ QUORATE_GUARDED_BY(mutex_);
  std::multiset<std::uint64_t> large_users_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::storage
