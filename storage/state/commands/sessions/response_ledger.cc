#include "storage/state/commands/sessions/response_ledger.h"

#include <algorithm>

namespace quorate::storage {
namespace {

// Smaller holders are not ranked, which saves ordinary writes the cost.
constexpr std::uint64_t kMinRankedBytes = 16 << 10;

void UpdateRank(std::multiset<std::uint64_t>& ranked, std::uint64_t before, std::uint64_t after) {
  if (before >= kMinRankedBytes) ranked.erase(ranked.find(before));
  if (after >= kMinRankedBytes) ranked.insert(after);
}

}  // namespace

void ResponseLedger::Set(std::uint64_t session, std::string_view user, ResponseBytes bytes) {
  const MutexLock lock(mutex_);
  Entry& entry = sessions_[session];
  if (entry.user != user) {
    Resize(entry, {});
    entry.user = user;
  }
  Resize(entry, bytes);
}

void ResponseLedger::Remove(std::uint64_t session) {
  const MutexLock lock(mutex_);
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  Resize(found->second, {});
  sessions_.erase(found);
}

void ResponseLedger::Clear() {
  const MutexLock lock(mutex_);
  sessions_.clear();
  users_.clear();
  large_sessions_.clear();
  large_users_.clear();
}

HeldResponses ResponseLedger::HeldBy(std::string_view user, std::uint64_t session) const {
  const MutexLock lock(mutex_);
  HeldResponses held;
  if (user.empty()) {
    if (const auto found = sessions_.find(session); found != sessions_.end()) {
      held.own = found->second.bytes;
    }
  } else if (const auto found = users_.find(user); found != users_.end()) {
    held.own = found->second;
  }
  const std::multiset<std::uint64_t>& ranked = user.empty() ? large_sessions_ : large_users_;
  if (!ranked.empty()) held.largest_stored = *ranked.rbegin();
  return held;
}

std::vector<std::uint64_t> ResponseLedger::SessionIds(std::uint64_t first) const {
  std::vector<std::uint64_t> ids;
  {
    const MutexLock lock(mutex_);
    for (const auto& [id, entry] : sessions_) {
      if (id >= first) ids.push_back(id);
    }
  }
  std::ranges::sort(ids);
  return ids;
}

void ResponseLedger::Resize(Entry& entry, ResponseBytes bytes) {
  const ResponseBytes before = entry.bytes;
  if (before.stored == bytes.stored && before.in_memory == bytes.in_memory) return;
  entry.bytes = bytes;
  UpdateRank(large_sessions_, before.stored, bytes.stored);
  ResponseBytes& sum = users_[entry.user];
  const std::uint64_t stored = sum.stored - before.stored + bytes.stored;
  UpdateRank(large_users_, sum.stored, stored);
  sum = {.stored = stored, .in_memory = sum.in_memory - before.in_memory + bytes.in_memory};
  if (stored == 0) users_.erase(entry.user);
}

}  // namespace quorate::storage
