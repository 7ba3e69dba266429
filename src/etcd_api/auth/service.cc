#include "src/etcd_api/auth/service.h"

#include <chrono>
#include <memory>
#include <utility>

#include "client/common/validation.h"
#include "client/proto/limits.h"
#include "client/types/sign_in.h"
#include "src/etcd_api/auth/token_authority.h"

namespace quorate::etcd_api {
namespace {

// Clients continue without a token after this error.
Status AuthNotEnabledStatus() {
  return EtcdError(Code::kFailedPrecondition, "authentication is not enabled",
                   "access control is off. It needs TLS and `quorate access on`");
}

void ReplyWithToken(TokenAuthority& tokens, const Exchange& exchange, const Access& access) {
  const auto key = access.token_keys.find(access.asked_by);
  if (key == access.token_keys.end()) {
    return exchange.Fail(WrongPasswordStatus("the password has just been changed"));
  }
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  const auto token = tokens.Issue(key->first, key->second, now);
  if (!token) {
    return exchange.Fail(OwnError(Code::kInternal,
                                  "cannot sign the token: --tls-certificate must have a chain of "
                                  "at most 8 KiB, and a key that can sign"));
  }
  pb::AuthenticateResponse response;
  exchange.SetLatestHeader(access.index, *response.mutable_header());
  response.set_token(*token);
  exchange.Reply(response);
}

Validation<Status> ValidateLogin(const HttpRequest& request,
                                 const gateway::Credentials& credentials) {
  if (!request.secure) return std::unexpected(PlaintextCredentialsStatus());
  // Without a password, the pool would trust the name.
  if (credentials.secret.empty() || !internal::IsWellFormed(credentials.user, credentials.secret)) {
    return std::unexpected(WrongPasswordStatus("no user can have this name and password"));
  }
  return {};
}

// The node checks the password in its handshake, so the lockout of wrong guesses applies.
void CheckPassword(TokenAuthority& tokens, gateway::ClientPool& clients,
                   const ExchangePtr& exchange, const gateway::Credentials& credentials) {
  const HttpRequest& request = exchange->call->request();
  if (const auto valid = ValidateLogin(request, credentials); !valid) {
    clients.LogFailedLogin(request.remote_address, valid.error().reason());
    return exchange->Fail(valid.error());
  }
  const auto user = clients.Get(credentials, request.remote_address);
  if (user == nullptr) return exchange->Fail(TooManyPasswordsStatus());
  auto options = exchange->options<CallOptions>();
  options.node = exchange->node.id;  // the port verifies tokens with the keys of its own node
  const bool pooled = !user->is_temporary();
  user->client.AsyncReadAccess(options, [&tokens, &clients, exchange, credentials, user,
                                         pooled](const Result<Access>& access) {
    if (access && exchange->call->ended()) return;
    if (access) return ReplyWithToken(tokens, *exchange, *access);
    if (access.error().code != ErrorCode::kDenied) return exchange->Fail(access.error());
    // A pooled connection is also denied if the same password has been set again.
    clients.Evict(credentials, user.get());
    if (pooled && !exchange->call->ended())
      return CheckPassword(tokens, clients, exchange, credentials);
    exchange->Fail(WrongPasswordStatus(ToString(access.error())));
  });
}

void ServeAuthenticate(Callers& callers, gateway::ClientPool& clients, const ExchangePtr& exchange,
                       const pb::AuthenticateRequest& request) {
  // Older releases of etcd accept longer passwords, of which bcrypt uses only 72 bytes.
  const gateway::Credentials credentials{
      .user = request.name(), .secret = request.password().substr(0, wire::kMaxSecretBytes)};
  const auto serve = [&callers, &clients, exchange, credentials](const Result<Access>& access) {
    if (!access) return exchange->Fail(access.error());
    if (!access->enforced) return exchange->Fail(AuthNotEnabledStatus());
    if (!callers.supports_users()) return exchange->Fail(NoMemberTlsStatus());
    if (!exchange->call->ended()) CheckPassword(callers.tokens(), clients, exchange, credentials);
  };
  // A client that is told that access control is off does not ask again.
  callers.ReadAccess([&callers, serve](const Result<Access>& access) {
    const bool may_be_stale = access && !access->enforced && callers.supports_users();
    may_be_stale ? callers.CatchUpAndReadAccess(serve) : serve(access);
  });
}

void ServeAuthStatus(Callers& callers, const ExchangePtr& exchange) {
  callers.ReadAccess([exchange](const Result<Access>& access) {
    if (!access) return exchange->Fail(access.error());
    pb::AuthStatusResponse response;
    exchange->SetLatestHeader(access->index, *response.mutable_header());
    response.set_enabled(access->enforced);
    response.set_authrevision(access->index);
    exchange->Reply(response);
  });
}

}  // namespace

void AddAuthMethods(Callers& callers, gateway::ClientPool& clients, MethodTable& table) {
  table.AddUnary<pb::AuthenticateRequest>(
      "/etcdserverpb.Auth/Authenticate",
      [&callers, &clients](const ExchangePtr& exchange, const pb::AuthenticateRequest& request) {
        ServeAuthenticate(callers, clients, exchange, request);
      },
      Needs::kData);
  table.AddUnary<pb::AuthStatusRequest>(
      "/etcdserverpb.Auth/AuthStatus",
      [&callers](const ExchangePtr& exchange, const pb::AuthStatusRequest& /*request*/) {
        ServeAuthStatus(callers, exchange);
      },
      Needs::kData);
}

}  // namespace quorate::etcd_api
