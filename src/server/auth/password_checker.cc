#include "src/server/auth/password_checker.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <string_view>

#include "client/tls/password.h"
#include "src/etcd_access/bcrypt.h"

namespace quorate::server {
namespace {

// For each of the user's attempts in progress, up to kMaxRejectionDelay.
constexpr std::chrono::milliseconds kRejectionDelay{150};
constexpr std::chrono::milliseconds kMaxRejectionDelay{1'500};
// By then the handshake has timed out.
constexpr std::chrono::seconds kMaxPasswordWait{5};

PasswordChecker::Verdict HashAndCompare(const PasswordChecker::Attempt& attempt) {
  using enum PasswordChecker::Verdict;
  if (etcd_access::ValidateBcryptHash(attempt.stored_hash)) {
    return etcd_access::MatchesBcryptHash(attempt.password, attempt.stored_hash) ? kRight : kWrong;
  }
  const std::string hash = tls::HashPassword(attempt.password, attempt.salt);
  if (hash.empty()) return kOverloaded;  // out of memory
  return tls::ConstantTimeEquals(hash, attempt.stored_hash) ? kRight : kWrong;
}

}  // namespace

void PasswordChecker::Check(Attempt attempt, Done done) {
  std::pair key(attempt.user, attempt.digest);
  if (const auto same = jobs_.find(key); same != jobs_.end()) {
    same->second.waiters.push_back(std::move(done));
    return;
  }
  Job created{.attempt = std::move(attempt),
              .arrived = now_(),
              .rejection = boost::asio::steady_timer(io_, RejectionDelay(key.first))};
  Job& job = jobs_.emplace(std::move(key), std::move(created)).first->second;
  job.waiters.push_back(std::move(done));
  if (job.attempt.stored_hash.empty()) return RejectLater(job);
  queue_.push_back(&job);
  if (queue_.size() > kMaxQueuedPasswords) DropLast();
  StartNext();
}

raft::Duration PasswordChecker::RejectionDelay(const std::string& user) const {
  auto delay = kRejectionDelay;
  for (auto other = jobs_.lower_bound({user, ""});
       other != jobs_.end() && other->first.first == user && delay < kMaxRejectionDelay; ++other) {
    delay += kRejectionDelay;
  }
  return delay;
}

// The loads are multiplied, so that a quiet user at a busy host goes before busy users at quieter
// hosts. Among equals the newest goes first, so that a burst does not delay the attempts after it.
void PasswordChecker::SortQueue() {
  std::map<std::string_view, std::size_t> of_host;
  std::map<std::string_view, std::size_t> of_user;
  for (const Job* job : queue_) {
    ++of_host[job->attempt.host];
    ++of_user[job->attempt.user];
  }
  std::map<const Job*, std::size_t> load;
  for (const Job* job : queue_) {
    load[job] = of_host[job->attempt.host] * of_user[job->attempt.user] * job->attempt.guesses;
  }
  std::ranges::sort(queue_, {},
                    [&load](const Job* job) { return std::pair(load[job], -job->arrived); });
}

void PasswordChecker::DropLast() {
  SortQueue();
  Job& last = *queue_.back();
  queue_.pop_back();
  Finish(last, Verdict::kOverloaded);
}

void PasswordChecker::StartNext() {
  if (hashing_ || queue_.empty()) return;
  SortQueue();
  Job& job = *queue_.front();
  queue_.erase(queue_.begin());
  if (worker_ == nullptr) {
    worker_ = std::make_unique<Worker>("sign in", [this](std::function<void()> finished) {
      boost::asio::post(io_, std::move(finished));
    });
  }
  hashing_ = true;
  worker_->Run([&job] { job.verdict = HashAndCompare(job.attempt); },
               [this, &job] { OnHashed(job); });
}

void PasswordChecker::OnHashed(Job& job) {
  const raft::Time oldest = now_() - kMaxPasswordWait;
  const auto late = std::partition(queue_.begin(), queue_.end(),
                                   [oldest](const Job* one) { return one->arrived >= oldest; });
  const std::vector<Job*> expired(late, queue_.end());
  queue_.erase(late, queue_.end());
  hashing_ = false;
  StartNext();
  for (Job* one : expired) Finish(*one, Verdict::kOverloaded);
  if (job.verdict == Verdict::kWrong) return RejectLater(job);
  Finish(job, job.verdict);
}

void PasswordChecker::RejectLater(Job& job) {
  job.rejection.async_wait([this, &job](const boost::system::error_code& cancelled) {
    if (!cancelled) Finish(job, Verdict::kWrong);
  });
}

void PasswordChecker::Finish(Job& job, Verdict verdict) {
  const std::vector<Done> waiters = std::move(job.waiters);
  jobs_.erase({job.attempt.user, job.attempt.digest});
  for (const Done& done : waiters) done(verdict);
}

}  // namespace quorate::server
