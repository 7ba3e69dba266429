// The addresses of host names, for all connections of a process. It remembers the last answer for
// each name, so that an unavailable name server does not prevent reconnecting. It also lets callers
// share a running lookup, which may block its thread for minutes.
#pragma once

#include <boost/asio/ip/address.hpp>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/common/fork.h"
#include "client/common/mutex.h"

namespace quorate {

// Thread-safe.
class NameCache {
 public:
  using Addresses = std::vector<boost::asio::ip::address>;

  class Waiter {
   public:
    virtual ~Waiter() = default;
    // Runs on the thread of the lookup. There is an error only if no address is known.
    virtual void OnAnswer(boost::system::error_code error, const Addresses& addresses) = 0;
  };

  static NameCache& Shared() { return PerProcess<NameCache>(); }

  Addresses LastKnown(const std::string& host) QUORATE_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    const auto found = names_.find(host);
    return found == names_.end() ? Addresses() : found->second.addresses;
  }

  // The waiter gets the next answer. Returns true if the caller must look the name up, and pass the
  // result to Finish().
  bool Await(const std::string& host, std::weak_ptr<Waiter> waiter) QUORATE_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    if (names_.size() >= kMaxNames) {
      std::erase_if(names_, [](const auto& entry) { return entry.second.lookups == 0; });
    }
    Name& name = names_[host];
    std::erase_if(name.waiters, [](const auto& other) { return other.expired(); });
    name.waiters.push_back(std::move(waiter));
    const Clock::time_point now = Clock::now();
    const bool overdue = now - name.last_started >= kRepeatAfter && name.lookups < kMaxLookups;
    if (name.lookups > 0 && !overdue) return false;
    ++name.lookups;
    name.last_started = now;
    return true;
  }

  void Finish(const std::string& host, boost::system::error_code error, Addresses addresses)
      QUORATE_EXCLUDES(mutex_) {
    std::vector<std::weak_ptr<Waiter>> waiters;
    {
      const MutexLock lock(mutex_);
      Name& name = names_[host];
      --name.lookups;
      if (!addresses.empty()) name.addresses = addresses;
      addresses = name.addresses;
      waiters.swap(name.waiters);
    }
    if (!addresses.empty()) error.clear();
    for (const auto& weak : waiters) {
      if (const auto waiter = weak.lock()) waiter->OnAnswer(error, addresses);
    }
  }

 private:
  using Clock = std::chrono::steady_clock;

  struct Name {
    Addresses addresses;
    std::vector<std::weak_ptr<Waiter>> waiters;
    std::size_t lookups = 0;  // that are running
    Clock::time_point last_started;
  };

  static constexpr std::size_t kMaxNames = 4'096;
  // A lookup that began during an outage may hang long after its end.
  static constexpr std::chrono::seconds kRepeatAfter{2};
  static constexpr std::size_t kMaxLookups = 8;  // of one name

  Mutex mutex_;
  std::map<std::string, Name> names_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate
