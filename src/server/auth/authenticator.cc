#include "src/server/auth/authenticator.h"

#include <format>
#include <utility>

#include "client/common/user_name.h"
#include "client/proto/limits.h"
#include "client/tls/password.h"
#include "src/node/replica.h"
#include "src/server/auth/authorizer.h"
#include "src/server/auth/catch_up.h"
#include "src/server/auth/certificate_authentication.h"
#include "src/server/auth/denial.h"
#include "src/server/net/connection.h"
#include "src/server/protocol/errors.h"

namespace quorate::server {
namespace {

Validation<wire::Error> ValidateHelloUser(const Client& client, const std::string& user) {
  const bool anonymous = client.via_member && user == kAnonymousViaMember;
  if (anonymous || IsValidUserName(user)) return {};
  return std::unexpected(MakeError(wire::INVALID, "invalid user name"));
}

Validation<wire::Error> ValidateHelloPassword(const Client& client, const std::string& password) {
  if (client.connection->stream().confidential() && password.size() <= wire::kMaxSecretBytes)
    return {};
  return std::unexpected(MakeError(
      wire::INVALID,
      std::format("a password requires TLS and is limited to {} bytes", wire::kMaxSecretBytes)));
}

Validation<wire::Error> ValidateTokenKey(const wire::User* user, const std::string& name,
                                         const std::string& key) {
  if (user != nullptr && tls::ConstantTimeEquals(TokenKeyOf(*user), key)) return {};
  return std::unexpected(
      MakeError(wire::DENIED, wire::CAUSE_AUTHENTICATION_FAILED,
                std::format("{} for user {}: the password was changed or the user was deleted "
                            "after the token was issued",
                            kAuthenticationFailedText, name)));
}

}  // namespace

void Authenticator::Authenticate(const std::shared_ptr<Client>& client,
                                 const wire::HelloRequest& hello, const Done& done) {
  AuthenticateByCertificate(*client, hello);
  // Other members do not recognize the gateway of a throwaway node, which names anonymous callers.
  const bool stays_anonymous = hello.user() == kAnonymousViaMember && !client->via_member &&
                               !client->connection->stream().secure();
  if (hello.user().empty() || stays_anonymous) return done({});
  if (auto valid = ValidateHelloUser(*client, hello.user()); !valid) return done(std::move(valid));
  const Proof proof{.password = hello.secret(),
                    .token_key = hello.secret().empty() ? hello.token_key() : ""};
  if (proof.password.empty() && (proof.token_key.empty() || !client->via_member)) {
    return done(AuthenticateViaMember(*client, hello.user()));
  }
  if (auto valid = ValidateHelloPassword(*client, hello.secret()); !valid) {
    return done(std::move(valid));
  }
  client->user = hello.user();
  client->connection->PauseReading();
  Verify(client, proof, /*caught_up=*/false,
         [done](Client& paused, Validation<wire::Error> result) {
           done(std::move(result));
           if (paused.connection) paused.connection->ResumeReading();
         });
}

// A lagging node may not know the user or the latest password, so it catches up before it denies a
// client.
void Authenticator::Verify(const std::shared_ptr<Client>& client, const Proof& proof,
                           bool caught_up, const PasswordDone& done) {
  const auto reject = [this, proof, caught_up, done](const std::shared_ptr<Client>& rejected,
                                                     const wire::Error& error) {
    if (caught_up) return done(*rejected, std::unexpected(error));
    RetryAfterCatchUp(rejected, proof, error, done);
  };
  if (deps_.authorizer.IsStale(client->user)) {
    return reject(client, deps_.authorizer.StalePermissionsError());
  }
  const auto access = deps_.replica.state().access();
  const wire::User* user = FindUser(access.get(), client->user);
  client->password_hash = user == nullptr ? "" : user->hash();
  if (proof.password.empty()) {
    const auto valid = ValidateTokenKey(user, client->user, proof.token_key);
    return valid ? done(*client, {}) : reject(client, valid.error());
  }
  // A member's HTTP gateway puts the address of the HTTP client into the client name.
  passwords_.Authenticate(
      user,
      {.user = client->user,
       .password = proof.password,
       .host = client->via_member ? client->name : client->connection->RemoteHost()},
      [weak = std::weak_ptr<Client>(client), done, reject](Validation<wire::Error> result) {
        const std::shared_ptr<Client> waiting = weak.lock();
        if (waiting == nullptr || !waiting->connection) return;
        if (!result && result.error().code() == wire::DENIED) {
          return reject(waiting, result.error());
        }
        done(*waiting, std::move(result));
      });
}

// A denial is final if catching up does not change the password hash that it was based on.
void Authenticator::RetryAfterCatchUp(const std::shared_ptr<Client>& client, const Proof& proof,
                                      const wire::Error& error, const PasswordDone& done) {
  deps_.catch_up.Then(
      [this, weak = std::weak_ptr<Client>(client), proof, error, done](bool caught_up) {
        const std::shared_ptr<Client> waiting = weak.lock();
        if (waiting == nullptr || !waiting->connection) return;
        if (!caught_up) {
          return done(*waiting, std::unexpected(deps_.authorizer.StalePermissionsError()));
        }
        const auto access = deps_.replica.state().access();
        const wire::User* user = FindUser(access.get(), waiting->user);
        const bool unchanged = waiting->password_hash == (user == nullptr ? "" : user->hash());
        if (error.code() == wire::DENIED && unchanged) {
          return done(*waiting, std::unexpected(error));
        }
        Verify(waiting, proof, /*caught_up=*/true, done);
      });
}

}  // namespace quorate::server
