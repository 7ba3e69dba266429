#include "src/memory/pool.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/situation.h"

namespace quorate::memory {

Pool::Pool(std::size_t limit, std::size_t native_limit)
    : limit_(limit), native_limit_(std::min(limit, native_limit)) {}

// Each account keeps its pool alive, so all are closed by now.
Pool::~Pool() {
  if (count_situation == nullptr) return;
  QUORATE_ASSERT(used() == 0 && forwarded_ == 0 && holders_.TotalUpTo(SIZE_MAX) == 0,
                 "the accounts of a pool release all that they have charged");
}

std::size_t Pool::used() const {
  return used(Port::kNative) + used(Port::kHttp) + used(Port::kEtcd) + used(Port::kSockets);
}

PoolState Pool::State(Port port) const {
  const std::size_t forwarded = forwarded_.load();
  return {.limit = limit(port),
          .used = used(port),
          .total_limit = limit_,
          .total_used = used(),
          .forwarded = port == Port::kNative ? forwarded : 0,
          .total_forwarded = forwarded,
          .awaited = awaited()};
}

void Pool::SetAwaited(const void* owner, std::size_t bytes) {
  bool has_fallen = false;
  {
    const MutexLock lock(mutex_);
    awaited_[owner] = bytes;
    if (bytes == 0) awaited_.erase(owner);
    std::size_t most = 0;
    for (const auto& [thread, amount] : awaited_) most = std::max(most, amount);
    has_fallen = most_awaited_.exchange(most) > most;
  }
  if (has_fallen) OnRelease();
}

void Pool::WakeOnRelease(const void* owner, std::function<void()> wake) {
  const MutexLock lock(mutex_);
  wakers_[owner] = std::move(wake);
  has_wakers_ = true;
}

void Pool::CancelWake(const void* owner) {
  const MutexLock lock(mutex_);
  wakers_.erase(owner);
}

void Pool::Wake() {
  const MutexLock lock(mutex_);
  has_wakers_ = false;
  for (const auto& [owner, wake] : std::exchange(wakers_, {})) wake();
}

std::shared_ptr<Pool::User> Pool::CountersOf(std::string_view user) {
  const MutexLock lock(mutex_);
  if (users_.size() > 2 * users_after_sweep_) {
    std::erase_if(users_, [](const auto& entry) { return entry.second.expired(); });
    users_after_sweep_ = users_.size();
  }
  std::weak_ptr<User>& known = users_[std::string(user)];
  std::shared_ptr<User> counters = known.lock();
  if (counters == nullptr) known = counters = std::make_shared<User>();
  return counters;
}

}  // namespace quorate::memory
