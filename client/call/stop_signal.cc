#include "client/call/stop_signal.h"

#include <utility>

#include "client/common/fork.h"

namespace quorate::internal {

StopSignal::~StopSignal() {
  if (parent_ == nullptr) return;
  const ForkSafeLock lock(parent_->mutex_);
  parent_->followers_.erase(position_);
}

std::shared_ptr<StopSignal> StopSignal::MakeFollower() {
  auto follower = std::make_shared<StopSignal>();
  bool stopped = false;
  {
    const ForkSafeLock lock(mutex_);
    follower->position_ = followers_.insert(followers_.end(), follower);
    follower->parent_ = shared_from_this();
    stopped = stops_followers_;
  }
  if (stopped) follower->StopAll();
  return follower;
}

// A stop callback may destroy this object, so the source is copied.
void StopSignal::Stop() const {
  std::stop_source(source_).request_stop();
}

void StopSignal::StopAll() {
  Followers followers;
  {
    const ForkSafeLock lock(mutex_);
    stops_followers_ = true;
    followers = followers_;
  }
  Stop();
  for (const std::weak_ptr<StopSignal>& weak : followers) {
    if (const std::shared_ptr<StopSignal> follower = weak.lock()) follower->StopAll();
  }
}

std::stop_token StoppedToken() {
  std::stop_source source;
  source.request_stop();
  return source.get_token();
}

}  // namespace quorate::internal
