// Compares passwords with stored hashes, one at a time on a worker thread. A hash takes about 50
// ms, so a flood of wrong passwords must not get ahead of a right one:
//
//   - Identical attempts share one hash.
//   - The attempt whose host and user have the fewest others goes first.
//   - A user without a password needs no hash. To hide that, every rejection is delayed for longer
//     than a hash takes.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "src/server/util/worker.h"

namespace quorate::server {

// For the event loop's thread.
class PasswordChecker {
 public:
  static constexpr std::size_t kMaxQueuedPasswords = 256;

  struct Attempt {
    std::string user;
    std::string host;
    std::string password;
    std::string digest;  // equal for identical attempts
    std::string salt;
    std::string stored_hash;  // empty if the user does not exist or has no password
    std::size_t guesses = 1;  // the recent ones of this host for this user, including this one
  };
  enum class Verdict : std::uint8_t { kRight, kWrong, kOverloaded };
  using Done = std::function<void(Verdict verdict)>;
  using Clock = std::function<raft::Time()>;

  // `now` measures how long attempts wait in the queue.
  PasswordChecker(boost::asio::io_context& io, Clock now) : io_(io), now_(std::move(now)) {}

  // If the queue is full, its last attempt gets kOverloaded before this returns.
  void Check(Attempt attempt, Done done);

 private:
  struct Job {
    Attempt attempt;
    raft::Time arrived;
    boost::asio::steady_timer rejection;  // expires when kWrong may be reported
    std::vector<Done> waiters{};
    Verdict verdict = Verdict::kWrong;
  };

  raft::Duration RejectionDelay(const std::string& user) const;
  void SortQueue();
  void DropLast();
  void StartNext();
  void OnHashed(Job& job);
  void RejectLater(Job& job);
  void Finish(Job& job, Verdict verdict);

  boost::asio::io_context& io_;
  const Clock now_;
  std::map<std::pair<std::string, std::string>, Job> jobs_;  // by user and digest
  std::vector<Job*> queue_;
  bool hashing_ = false;
  std::unique_ptr<Worker> worker_;  // created on first use, and joined before the jobs are freed
};

}  // namespace quorate::server
