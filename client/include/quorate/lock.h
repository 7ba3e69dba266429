// A distributed lock: a key with one holder at a time, released when the Lock is destroyed.
// Waiters acquire it in the order in which they asked.
//
//   const auto lock = client.AcquireLock("jobs/nightly");
//   if (!lock) return Fail(lock.error().detail);
//   RangeTransaction work;
//   work.When(lock->Held()).Then(Change::Put("report", "done"));
//   const auto done = client.ExecuteRange(work);
//   if (!done) return Fail(done.error().detail);
//   if (!done->succeeded) return Fail("the lock was lost, and the report was not written");
//
// A holder that was paused may not know that it has lost the lock, so the protected resource must
// check. Use Held() for keys in the same cluster, and the fencing token for anything else.
#pragma once

#include <chrono>
#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "quorate/callback.h"
#include "quorate/options.h"
#include "quorate/session.h"
#include "quorate/string_arg.h"
#include "quorate/write.h"

namespace quorate {

namespace internal {
class LockOperation;
}

inline constexpr std::chrono::milliseconds kWaitForever = std::chrono::milliseconds::max();
inline constexpr std::chrono::milliseconds kDefaultLockTtl{10'000};

// The holder of a lock, or the leader of an election.
struct LockHolder {
  bool found = false;   // false: there is no holder, and the other fields are empty
  std::string value{};  // LockOptions::holder, or the leader's value
  std::uint64_t fencing_token = 0;

  friend bool operator==(const LockHolder&, const LockHolder&) = default;
};

struct LockOptions {
  std::chrono::milliseconds wait{10'000};  // for another holder to release it; 0: do not wait
  // The holder loses the lock after this time without a keep-alive. 1 s to 1 h. It is ignored if
  // `session` is set.
  std::chrono::milliseconds ttl = kDefaultLockTtl;
  std::string holder{};  // stored as the key's value, for diagnosis
  // As in SessionOptions. Also called when another client deletes or overwrites the lock's key.
  Callback<void()> on_lost{};
  quorate::Cancellation cancellation{};  // cancels the attempt to acquire the lock
  // Called when the wait begins, and again when the waiter sees another holder. It runs on the
  // calling thread for AcquireLock(), and on the client's loop for AsyncAcquireLock().
  Callback<void(const LockHolder&)> on_wait{};
  std::uint64_t node = 0;  // as in WriteOptions, for the write that acquires the lock
  // The lock uses this session instead of opening its own, so it ends together with the session's
  // other keys and locks. Releasing or losing the lock leaves those as they are. The lock keeps the
  // session open. kInvalid: the session is ordered, or is that of a lock. kSessionExpired: it ended
  // before the lock was acquired. During an upgrade, writes through the lock's session() and
  // Proclaim() fail with kUnsupported until the cluster has this release's feature version.
  quorate::Session session{};

  LockOptions& Wait(std::chrono::milliseconds value) { return wait = value, *this; }
  LockOptions& Ttl(std::chrono::milliseconds value) { return ttl = value, *this; }
  LockOptions& Holder(StringViewArg value) { return holder = value, *this; }
  LockOptions& OnLost(Callback<void()> value) { return on_lost = std::move(value), *this; }
  LockOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  LockOptions& OnWait(Callback<void(const LockHolder&)> value) {
    return on_wait = std::move(value), *this;
  }
  LockOptions& Node(std::uint64_t value) { return node = value, *this; }
  LockOptions& Session(const quorate::Session& value) { return session = value, *this; }
};

// The const methods are thread-safe. Release() and the destructor do not wait for the cluster, but
// CloseSession(lock.session()) does, and leaves a session from LockOptions open. The lock expires
// at the latest one TTL after the client is gone.
//
// No on_lost begins after the release. Outside callbacks, Release() and the destructor wait up to a
// second for one that is running.
class Lock {
 public:
  Lock() = default;  // holds no lock
  Lock(Lock&& other) noexcept = default;
  Lock& operator=(Lock&& other) noexcept {
    Lock previous(std::move(other));
    std::swap(key_, previous.key_);
    std::swap(session_, previous.session_);
    std::swap(fencing_token_, previous.fencing_token_);
    return *this;
  }
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;
  ~Lock() { Release(); }

  // True if the lock was acquired and has not been released or moved from.
  explicit operator bool() const { return bool(session_); }
  // True if another client may hold the lock by now, and whenever this handle holds no lock.
  bool lost() const { return session_.lost(); }
  // The token is stopped when the lock is lost, no later than on_lost, and when it is released or
  // the client is closed. It ends the holder's work promptly, but does not replace fencing: a
  // paused holder sees it too late. Session::stop_token() describes its use.
  std::stop_token stop_token() const { return session_.stop_token(); }
  // Increases with each holder. A resource should reject a token below the largest it has seen.
  std::uint64_t fencing_token() const { return fencing_token_; }
  // A transaction's condition that is true while this holder has the lock.
  Compare Held() const { return Compare::Revision(key_, Relation::kEqual, fencing_token_); }
  // Writes through this handle are executed once, and only while this acquisition holds the lock.
  // Otherwise they fail with kSessionExpired, because of kLockLost. A copy of the handle keeps the
  // lock held. Without a lock, the handle converts to false and its writes fail. Keys that are
  // attached through it belong to LockOptions::session, if that was set.
  const Session& session() const { return session_; }
  // Stops the token, and then releases the lock in the background.
  void Release() { std::exchange(session_, Session(Session::OfLock())).RequestStop(); }
  // Like Release(), but waits for a running on_lost without a limit.
  void StopAndWait() {
    Session released = std::exchange(session_, Session(Session::OfLock()));
    released.RequestStop();
    released.StopAndWait();
  }

 private:
  friend class internal::LockOperation;
  Lock(std::string_view key, Session session, std::uint64_t fencing_token)
      : key_(key), session_(std::move(session)), fencing_token_(fencing_token) {
    session_.of_lock_ = true;
  }

  std::string key_;
  Session session_{Session::OfLock()};
  std::uint64_t fencing_token_ = 0;
};

}  // namespace quorate
