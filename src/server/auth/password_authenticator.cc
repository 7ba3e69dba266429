#include "src/server/auth/password_authenticator.h"

#include <spdlog/fmt/fmt.h>

#include <boost/asio/post.hpp>
#include <utility>

#include "client/common/denial.h"
#include "client/tls/password.h"
#include "src/server/protocol/errors.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

constexpr std::size_t kKeyBytes = 32;
constexpr std::size_t kMaxConcurrentAttempts = 8;  // per host
constexpr int kMaxFailures = 10;                   // per user and host, within kFailureWindow
constexpr raft::Duration kFailureWindow{60'000'000};
constexpr std::size_t kMaxFailureRecords = 10'000;

}  // namespace

std::string TokenKeyOf(const wire::User& user) {
  return user.hash().empty() ? "" : tls::Hmac(user.hash(), "token key of " + user.name());
}

PasswordAuthenticator::PasswordAuthenticator(boost::asio::io_context& io)
    : io_(io), key_(tls::RandomBytes(kKeyBytes)) {}

// The cache holds a cheap digest, because hashing the password of every connection would cost more
// than serving its requests.
std::string PasswordAuthenticator::Digest(const std::string& password) const {
  return tls::Hmac(key_, password);
}

bool PasswordAuthenticator::IsCached(const wire::User& user, const std::string& password) const {
  const auto cached = cache_.find(user.name());
  return cached != cache_.end() && cached->second.stored_hash == user.hash() &&
         tls::ConstantTimeEquals(cached->second.digest, Digest(password));
}

void PasswordAuthenticator::Authenticate(const wire::User* user, Attempt attempt, Done done) {
  const raft::Time now = BootTime();
  if (now - failures_since_ > kFailureWindow || failures_.size() > kMaxFailureRecords) {
    failures_.clear();
    failures_since_ = now;
  }
  const std::string user_and_host = attempt.user + " " + attempt.host;
  const auto failed = failures_.find(user_and_host);
  const std::string_view stored_hash = user == nullptr ? std::string_view() : user->hash();
  if (failed != failures_.end() && failed->second.stored_hash == stored_hash &&
      failed->second.count >= kMaxFailures) {
    return done(tl::make_unexpected(MakeError(
        wire::DENIED, wire::CAUSE_AUTHENTICATION_FAILED,
        fmt::format("{}: {} failed authentication attempts for user {} from {}. Retry in a minute",
                    kAuthenticationFailed, kMaxFailures, attempt.user, attempt.host))));
  }
  // The cache comes after the lockout. Otherwise a locked-out host could keep guessing at no cost.
  if (user != nullptr && IsCached(*user, attempt.password)) return done({});
  std::size_t& waiting = waiting_[attempt.host];
  if (waiting >= kMaxConcurrentAttempts) {
    return done(tl::make_unexpected(
        MakeError(wire::OVERLOADED, "too many concurrent authentication attempts from your address",
                  OverLimit{waiting, kMaxConcurrentAttempts})));
  }
  if (worker_ == nullptr) {
    worker_ = std::make_unique<Worker>("sign in", [this](std::function<void()> finished) {
      boost::asio::post(io_, std::move(finished));
    });
  }
  ++waiting;
  struct Job {
    std::string salt;
    std::string stored_hash;
    std::string password;
    bool matches = false;
  };
  const auto job = std::make_shared<Job>();
  if (user != nullptr) *job = {.salt = user->salt(), .stored_hash = user->hash(), .password = {}};
  job->password = std::move(attempt.password);
  worker_->Run(
      [job] {
        const std::string hash = tls::HashPassword(job->password, job->salt);
        job->matches = !hash.empty() && tls::ConstantTimeEquals(hash, job->stored_hash);
      },
      [this, job, user_and_host, name = attempt.user, host = attempt.host, done = std::move(done)] {
        if (--waiting_[host] == 0) waiting_.erase(host);
        if (job->matches) {
          cache_[name] = {.stored_hash = job->stored_hash, .digest = Digest(job->password)};
          return done({});
        }
        Failures& failures = failures_[user_and_host];
        if (failures.stored_hash != job->stored_hash) failures = {.stored_hash = job->stored_hash};
        ++failures.count;
        done(tl::make_unexpected(
            MakeError(wire::DENIED, wire::CAUSE_AUTHENTICATION_FAILED,
                      fmt::format("{} for user {}: unknown user or wrong password",
                                  kAuthenticationFailed, name))));
      });
}

}  // namespace quorate::server
