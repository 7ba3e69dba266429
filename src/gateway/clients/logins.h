// The passwords that callers have presented to one port, on any of its threads.
#pragma once

#include <boost/asio/ip/address.hpp>
#include <chrono>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "client/common/mutex.h"
#include "src/gateway/message/credentials.h"

namespace quorate::gateway {

// Decides which passwords the nodes must check. An address with a recent wrong guess has to pass
// that check even with a verified password, because it could otherwise keep guessing during its
// lockout. Thread-safe.
class Logins {
 public:
  using Address = boost::asio::ip::address;
  using Clock = std::chrono::steady_clock;
  using Key = std::tuple<std::string, std::string, std::string>;  // the fields of Credentials

  // Further addresses may also use a verified password, except after a wrong guess.
  static constexpr std::size_t kMaxAddressesPerUser = 4'096;

  static Key KeyOf(const Credentials& credentials) {
    return {credentials.user, credentials.secret, credentials.token_key};
  }

  // True if the password is verified, and this address has presented it.
  bool IsVerified(const Key& key, const Address& from) const;
  // False if the address must wait, because too many passwords are being checked.
  bool HasRoomFor(const Key& key, const Address& from, bool has_memory) const;
  // Decides whether the address may use the password without the nodes' check.
  bool Admit(const Key& key, const Address& from, Clock::time_point now);

  // The password counts as a guess from the start, so that concurrent guesses gain nothing. Each
  // BeginCheck() needs one EndCheck().
  void BeginCheck(const Key& key, const Address& from, Clock::time_point now);
  void EndCheck(const Key& key, const Address& from, bool accepted);

  // A password stays verified only while some thread has a pooled client for it, which bounds their
  // number. Each AddClient() needs one RemoveClient().
  void AddClient(const Key& key);
  void RemoveClient(const Key& key);
  void Remember(const Key& key, const Address& from);
  // The nodes no longer accept the password.
  void Forget(const Key& key);
  void ForgetOldGuesses(Clock::time_point now);

 private:
  // The passwords from one address for one user that were wrong, or are still being checked.
  struct Guesses {
    std::size_t count = 0;
    Clock::time_point last;
  };

  mutable Mutex mutex_;
  std::map<Key, std::set<Address>> verified_ QUORATE_GUARDED_BY(mutex_);
  std::map<Key, std::size_t> clients_ QUORATE_GUARDED_BY(mutex_);  // without zeros
  // The number of threads that are checking each attempt.
  std::map<std::pair<Key, Address>, std::size_t> checks_ QUORATE_GUARDED_BY(mutex_);
  std::map<std::pair<std::string, Address>, Guesses> guesses_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::gateway
