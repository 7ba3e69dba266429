// The source of a handle's std::stop_token.
#pragma once

#include <list>
#include <memory>
#include <stop_token>

#include "client/common/mutex.h"

namespace quorate::internal {

// The signals of a client form a tree: the client, its sessions and lease keepers, and the locks
// that share a session. Thread-safe. Stopping a token runs the program's stop callbacks on the same
// thread, so the caller must hold no mutex, and must expect them to destroy any handle.
class StopSignal : public std::enable_shared_from_this<StopSignal> {
 public:
  StopSignal() = default;
  StopSignal(const StopSignal&) = delete;
  StopSignal& operator=(const StopSignal&) = delete;
  ~StopSignal();

  // Returns a signal that StopAll() stops too, even if that has been called before.
  std::shared_ptr<StopSignal> MakeFollower();

  std::stop_token token() const { return source_.get_token(); }
  // Stops only this signal's token.
  void Stop() const;
  // When it returns, the tokens of all followers and of their followers are stopped too.
  void StopAll();

 private:
  using Followers = std::list<std::weak_ptr<StopSignal>>;

  const std::stop_source source_;
  std::shared_ptr<StopSignal> parent_;
  Followers::iterator position_;  // in the parent's list
  Mutex mutex_;
  Followers followers_ QUORATE_GUARDED_BY(mutex_);
  bool stops_followers_ QUORATE_GUARDED_BY(mutex_) = false;
};

// For a handle that is lost from the start.
std::stop_token StoppedToken();

}  // namespace quorate::internal
