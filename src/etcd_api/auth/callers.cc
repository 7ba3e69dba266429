#include "src/etcd_api/auth/callers.h"

#include <utility>

#include "src/etcd_api/auth/token.h"
#include "src/etcd_api/rpc/atomic_max.h"
#include "src/gateway/access/access_rules.h"

namespace quorate::etcd_api {
namespace {

// The nodes reject an outdated key at once. These limits bound the time for which the port itself
// relies on the keys that it has read, and on access control being enforced.
constexpr std::chrono::seconds kRefreshKeysAfter{1};
constexpr std::chrono::seconds kMaxKeysAge{5};
constexpr std::chrono::seconds kAccessReadTimeout{3};

std::chrono::sys_seconds WallClockSeconds() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

std::string_view TokenOf(const HttpRequest& request) {
  constexpr std::string_view kBearer = "Bearer ";
  std::string_view token = request.Header("token");
  if (token.empty() && !gateway::HasBasicAuthorization(request)) {
    token = request.Header("Authorization");
  }
  return token.starts_with(kBearer) ? token.substr(kBearer.size()) : token;
}

Callers::Identity IdentifyWithoutToken(const HttpRequest& request) {
  if (auto credentials = gateway::CredentialsOf(request)) return *std::move(credentials);
  if (!request.secure) return std::unexpected(PlaintextCredentialsStatus());
  return std::unexpected(WrongPasswordStatus("the Authorization header is malformed"));
}

}  // namespace

Status NoMemberTlsStatus() {
  return OwnError(Code::kFailedPrecondition,
                  "access control requires TLS between the members, even if the etcd port has its "
                  "own certificate. Run `quorate certs create`, and start every node with "
                  "--tls-authority, --tls-certificate and --tls-key (docs/operations/tls.md)");
}

Status PlaintextCredentialsStatus() {
  return OwnError(Code::kInvalidArgument,
                  "passwords and tokens require TLS. Use an https:// endpoint");
}

Status TooManyPasswordsStatus() {
  return EtcdError(Code::kResourceExhausted, "too many requests",
                   "too many passwords are being verified");
}

Callers::Callers(const Node& node, Client& own)
    : supports_users_(gateway::SupportsUsers(node.client_options)),
      tokens_(node),
      access_read_([&node, &own](SharedRead<Access>::Done done) {
        own.AsyncReadAccess({.timeout = kAccessReadTimeout, .node = node.id}, std::move(done));
      }),
      catch_up_([&node, &own](SharedRead<HistoryPage>::Done done) {
        own.AsyncReadHistory({.timeout = kAccessReadTimeout, .node = node.id}, std::move(done));
      }),
      newest_index_(node.shared->Get<std::atomic<std::uint64_t>>("access index")) {}

std::optional<Callers::Identity> Callers::Identify(const HttpRequest& request) {
  if (!supports_users_) return gateway::Credentials{};
  const std::string_view token = TokenOf(request);
  if (token.empty()) return IdentifyWithoutToken(request);
  if (!enforced_) return std::nullopt;  // the token suggests that this has changed
  const auto age = Clock::now() - read_at_;
  if (age > kMaxKeysAge || index_ < *newest_index_) return std::nullopt;
  if (age > kRefreshKeysAfter && !std::exchange(refreshing_, true)) {
    ReadAccess([this](const Result<Access>& /*access*/) { refreshing_ = false; });
  }
  Identity identity = VerifyToken(request, token);
  if (!identity) return std::nullopt;
  return identity;
}

void Callers::Confirm(const HttpRequest& request, std::function<void(const Identity&)> done) {
  const auto decide = [this, &request, done = std::move(done)](const Result<Access>& access) {
    if (!access) return done(std::unexpected(ToStatus(access.error())));
    done(VerifyToken(request, TokenOf(request)));
  };
  ReadAccess([this, &request, decide](const Result<Access>& access) {
    access&& MayBeNewer(request) ? CatchUpAndReadAccess(decide) : decide(access);
  });
}

// True if the token may come from a member that has applied more than this node: a new user, a new
// password or `access on`.
bool Callers::MayBeNewer(const HttpRequest& request) {
  const std::string_view token = TokenOf(request);
  const auto claims = ParseToken(token);
  if (!request.secure || !claims || claims->expiry <= WallClockSeconds()) return false;
  return !enforced_ || !VerifyToken(request, token);
}

void Callers::CatchUpAndReadAccess(SharedRead<Access>::Done done) {
  catch_up_.Then([this, done = std::move(done)](const Result<HistoryPage>& state) {
    if (!state && enforced_) return done(std::unexpected(state.error()));
    ReadAccess(done);
  });
}

void Callers::ReadAccess(SharedRead<Access>::Done done) {
  access_read_.Then([this, done = std::move(done)](const Result<Access>& access) {
    if (access) {
      enforced_ = access->enforced;
      if (std::exchange(index_, access->index) != access->index) token_keys_ = access->token_keys;
      RaiseTo(*newest_index_, index_);
      read_at_ = Clock::now();
    }
    done(access);
  });
}

// As in etcd, a token is ignored while access control is off.
Callers::Identity Callers::VerifyToken(const HttpRequest& request, std::string_view token) {
  if (!enforced_) return gateway::CertificateCredentialsOf(request);
  if (!request.secure) return std::unexpected(PlaintextCredentialsStatus());
  const auto claims = ParseToken(token);
  const auto key = claims ? token_keys_.find(claims->user) : token_keys_.end();
  if (!claims || key == token_keys_.end() ||
      !tokens_.IsValid(token, *claims, key->second, WallClockSeconds())) {
    return std::unexpected(InvalidTokenStatus(
        "the token has expired or is not signed by a member, or the user's password was changed"));
  }
  return gateway::Credentials{.user = key->first, .token_key = key->second};
}

}  // namespace quorate::etcd_api
