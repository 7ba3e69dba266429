#include "client/call/loop_handle.h"

#include <utility>

namespace quorate::internal {

void LoopHandle::Post(std::function<void()> work) {
  if (inherited()) return;
  const MutexLock lock(mutex_);
  if (!closed_) strand_.Post(std::move(work));
}

void LoopHandle::Cancel(std::shared_ptr<const CallList> calls) {
  Post([weak = target_, calls = std::move(calls)] {
    if (const auto target = weak.lock()) target->Cancel(*calls);
  });
}

void LoopHandle::ReportLockLost(std::shared_ptr<SessionState> session, std::string reason) {
  auto report = [weak = target_, session = std::move(session), reason = std::move(reason)] {
    if (const auto target = weak.lock()) target->OnLockLost(session, reason);
  };
  // `report` may own the session's last handle, whose destruction locks the mutex.
  const MutexLock lock(mutex_);
  if (!closed_) strand_.Post(std::move(report));
}

void LoopHandle::EndHold(std::uint64_t serial) {
  Post([weak = target_, serial] {
    if (const auto target = weak.lock()) target->EndHold(serial);
  });
}

void LoopHandle::Abandon(std::shared_ptr<SessionState> session) {
  if (inherited()) return KeepForever(std::move(session));
  const MutexLock lock(mutex_);
  releases_.Add();
  abandoned_.push_back(std::move(session));
  if (closed_) return;
  strand_.Post([weak = target_] {
    if (const auto target = weak.lock()) target->EndAbandonedSessions();
  });
}

std::vector<std::shared_ptr<SessionState>> LoopHandle::TakeAbandoned() {
  const MutexLock lock(mutex_);
  return std::exchange(abandoned_, {});
}

bool LoopHandle::OnLoopThread() {
  const MutexLock lock(mutex_);
  return !closed_ && strand_.loop().get_executor().running_in_this_thread();
}

void LoopHandle::Close() {
  const MutexLock lock(mutex_);
  closed_ = true;
}

}  // namespace quorate::internal
