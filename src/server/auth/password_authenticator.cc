#include "src/server/auth/password_authenticator.h"

#include <cstddef>
#include <format>
#include <utility>

#include "client/tls/password.h"
#include "src/server/auth/denial.h"
#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace {

constexpr std::size_t kKeyBytes = 32;

wire::Error LockedOutError(const std::string& user, const std::string& host) {
  wire::Error error = MakeError(
      wire::DENIED, wire::CAUSE_AUTHENTICATION_FAILED,
      std::format("{}: {} failed authentication attempts for user {} from {}. Retry in a minute",
                  kAuthenticationFailedText, GuessLimiter::kMaxGuesses, user, host));
  error.set_because(wire::TOO_MANY);  // the password may be right
  return error;
}

wire::Error WrongPasswordError(const std::string& user) {
  return MakeError(wire::DENIED, wire::CAUSE_AUTHENTICATION_FAILED,
                   std::format("{} for user {}: unknown user or wrong password",
                               kAuthenticationFailedText, user));
}

wire::Error TooManyPasswordsError() {
  return MakeError(wire::OVERLOADED,
                   "too many concurrent authentication attempts. Back off and retry");
}

}  // namespace

std::string TokenKeyOf(const wire::User& user) {
  return user.hash().empty() ? "" : tls::Hmac(user.hash(), "token key of " + user.name());
}

PasswordAuthenticator::PasswordAuthenticator(boost::asio::io_context& io,
                                             PasswordChecker::Clock now)
    : now_(std::move(now)), key_(tls::RandomBytes(kKeyBytes)), checker_(io, now_) {}

// Passwords are remembered by this digest, because hashing the password of every connection would
// cost more than serving its requests. Its key never leaves the process.
std::string PasswordAuthenticator::Digest(const std::string& user, std::string_view stored_hash,
                                          std::string_view text) const {
  const std::string salt = user + " " + std::string(stored_hash);
  return tls::Hmac(tls::Hmac(key_, salt), text);
}

bool PasswordAuthenticator::IsVerified(const std::string& user, const std::string& digest) const {
  const auto found = verified_.find(user);
  return found != verified_.end() && tls::ConstantTimeEquals(found->second, digest);
}

void PasswordAuthenticator::Authenticate(const wire::User* user, Attempt attempt, Done done) {
  const raft::Time now = now_();
  const wire::User& stored = user != nullptr ? *user : wire::User::default_instance();
  GuessLimiter& limiter = stored.hash().empty() ? invented_users_ : real_users_;
  const GuessLimiter::Guess guess{
      .source = Digest(attempt.user, stored.hash(), attempt.host),
      .password = Digest(attempt.user, stored.hash(), attempt.password)};
  // The lockout comes first. Otherwise a locked-out host could keep guessing at no cost.
  if (limiter.IsLockedOut(guess, now)) {
    return done(std::unexpected(LockedOutError(attempt.user, attempt.host)));
  }
  if (IsVerified(attempt.user, guess.password)) {
    limiter.Refund(guess);
    return done({});
  }
  if (limiter.IsKnownWrong(guess)) {
    return done(std::unexpected(WrongPasswordError(attempt.user)));
  }
  // The guess counts even if it is never hashed, because it has failed to match a verified
  // password.
  const std::size_t guesses = limiter.Count(guess, now);
  auto report = [this, &limiter, guess, name = attempt.user,
                 done = std::move(done)](PasswordChecker::Verdict verdict) {
    switch (verdict) {
      case PasswordChecker::Verdict::kRight:
        verified_[name] = guess.password;
        limiter.Refund(guess);
        return done({});
      case PasswordChecker::Verdict::kWrong:
        limiter.RememberWrong(guess);
        return done(std::unexpected(WrongPasswordError(name)));
      case PasswordChecker::Verdict::kOverloaded:
        return done(std::unexpected(TooManyPasswordsError()));
    }
  };
  checker_.Check({.user = std::move(attempt.user),
                  .host = std::move(attempt.host),
                  .password = std::move(attempt.password),
                  .digest = guess.password,
                  .salt = stored.salt(),
                  .stored_hash = stored.hash(),
                  .guesses = guesses},
                 std::move(report));
}

}  // namespace quorate::server
