// Password authentication: verifies a password against the user's stored hash (password_checker.h),
// and locks out hosts that keep guessing (guess_limiter.h).
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "src/server/auth/guess_limiter.h"
#include "src/server/auth/password_checker.h"
#include "src/server/util/clock.h"

namespace quorate::server {

// The key that signs the user's tokens for the etcd port. It changes with the password, and is
// empty for a user without one.
std::string TokenKeyOf(const wire::User& user);

// For the event loop's thread.
class PasswordAuthenticator {
 public:
  explicit PasswordAuthenticator(boost::asio::io_context& io,
                                 PasswordChecker::Clock now = BootTime);

  struct Attempt {
    std::string user;
    std::string password;
    std::string host;  // the source of the attempt
  };
  // The error is DENIED for a wrong password or a lockout, and OVERLOADED if too many passwords are
  // waiting to be hashed.
  using Done = std::function<void(Validation<wire::Error> result)>;
  // Calls `done` immediately if the password is known to be right or wrong, or if the host is
  // locked out. `user` is null if the name is unknown, which takes as long to reject as a wrong
  // password.
  void Authenticate(const wire::User* user, Attempt attempt, Done done);

 private:
  std::string Digest(const std::string& user, std::string_view stored_hash,
                     std::string_view text) const;
  bool IsVerified(const std::string& user, const std::string& digest) const;

  const PasswordChecker::Clock now_;
  const std::string key_;
  std::map<std::string, std::string> verified_;  // by user name, the digest of its password
  // Anyone can invent names, which must not displace the records of real users.
  GuessLimiter real_users_;
  GuessLimiter invented_users_;
  PasswordChecker checker_;
};

}  // namespace quorate::server
