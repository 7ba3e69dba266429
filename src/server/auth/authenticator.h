// src/server/auth: authentication of clients, role-based authorization and per-user quotas.
//
//   authenticator.h                establishes the user of a new connection, by one of:
//   certificate_authentication.h     a client certificate, or a member that acts for a user
//   password_authenticator.h         a user name and a password
//     password_checker.h               hashes passwords, the least suspicious first
//     guess_limiter.h                  locks out hosts that keep guessing
//   authorizer.h                   checks each request against the user's permissions and limits
//   quotas.h, fair_share.h         per-user rate limits, and each user's share of the queue
//   pending_access.h               detects that the applied permissions may be outdated
//   catch_up.h                     waits for current permissions before a denial
//   redaction.h                    removes unreadable data from replies to writes
//
// Users, roles and the permissions for keys are in storage/state/access/access_control.h.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "src/server/auth/password_authenticator.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

class Authorizer;
class CatchUp;
class Replica;

// Establishes the user of a connection from its certificate and its hello. For the event loop's
// thread. The dependencies must outlive it.
class Authenticator {
 public:
  struct Deps {
    boost::asio::io_context& io;
    const Replica& replica;
    const Authorizer& authorizer;
    CatchUp& catch_up;
  };
  explicit Authenticator(const Deps& deps) : deps_(deps), passwords_(deps.io) {}

  // The errors are INVALID, DENIED, OVERLOADED and NOT_CAUGHT_UP.
  using Done = std::function<void(Validation<wire::Error> result)>;
  // Sets Client::user and calls `done`. Checking a password may take time, and the connection is
  // not read meanwhile. If the client disconnects first, `done` is never called. Otherwise the
  // client stays alive until `done` returns.
  void Authenticate(const std::shared_ptr<Client>& client, const wire::HelloRequest& hello,
                    const Done& done);

 private:
  using PasswordDone = std::function<void(Client& client, Validation<wire::Error> result)>;

  // Shows that the client knows the user's current password. Exactly one field is set.
  struct Proof {
    std::string password;
    std::string token_key;  // from a member that has verified a token
  };

  void Verify(const std::shared_ptr<Client>& client, const Proof& proof, bool caught_up,
              const PasswordDone& done);
  void RetryAfterCatchUp(const std::shared_ptr<Client>& client, const Proof& proof,
                         const wire::Error& error, const PasswordDone& done);

  const Deps deps_;
  PasswordAuthenticator passwords_;
};

}  // namespace quorate::server
