#include "src/gateway/access/access_rules.h"

#include <utility>

#include "client/common/parse.h"
#include "client/types/sign_in.h"
#include "src/format/base64.h"
#include "src/format/loopback.h"

namespace quorate::gateway {
namespace {

using boost::asio::ip::address;

constexpr std::string_view kBasic = "basic ";

}  // namespace

// Programs send neither header.
bool IsCrossOrigin(const HttpRequest& request) {
  const std::string_view site = request.Header("Sec-Fetch-Site");
  if (site == "cross-site" || site == "same-site") return true;
  const std::string_view origin = request.Header("Origin");
  const std::size_t scheme = origin.find("://");
  if (origin.empty()) return false;
  return scheme == std::string_view::npos || origin.substr(scheme + 3) != request.Header("Host");
}

bool IsAllowedAddress(const address& from, const AccessRules& rules) {
  return rules.allow_remote || IsLoopback(from);
}

Validation<const char*> ValidateHostHeader(const HttpRequest& request, const AccessRules& rules) {
  if (IsAllowedHost(request.Header("Host"), rules.host_names, rules.certificate_names)) return {};
  return std::unexpected(
      "the Host header does not match a known name of this node. Use the node's address, or add "
      "the name to --http-allowed-hosts");
}

Validation<const char*> ValidateAccess(const HttpRequest& request, const AccessRules& rules) {
  if (!IsAllowedAddress(request.remote_address, rules)) {
    return std::unexpected(
        "/v1/ accepts only local requests to a loopback address such as 127.0.0.1. Start the node "
        "with --http-api to allow remote clients");
  }
  if (auto valid = ValidateHostHeader(request, rules); !valid) return valid;
  if (IsCrossOrigin(request))
    return std::unexpected("cross-origin requests to /v1/ are not allowed");
  return {};
}

Credentials CertificateCredentialsOf(const HttpRequest& request) {
  constexpr std::string_view kMember = "*";
  if (request.user == kMember) return {};  // acts as this node
  return {.user = request.user.empty() ? std::string(kAnonymousUser) : request.user};
}

bool HasBasicAuthorization(const HttpRequest& request) {
  return ToLowerCase(request.Header("Authorization").substr(0, kBasic.size())) == kBasic;
}

std::optional<Credentials> CredentialsOf(const HttpRequest& request) {
  const std::string_view authorization = request.Header("Authorization");
  if (authorization.empty()) return CertificateCredentialsOf(request);
  if (!request.secure || request.HeaderCount("Authorization") > 1) return std::nullopt;
  if (!HasBasicAuthorization(request)) return std::nullopt;
  const auto decoded = DecodeBase64(Trimmed(authorization.substr(kBasic.size())));
  const std::size_t colon = decoded ? decoded->find(':') : std::string::npos;
  if (colon == std::string::npos || colon == 0 || colon + 1 == decoded->size()) return std::nullopt;
  Credentials credentials{.user = decoded->substr(0, colon), .secret = decoded->substr(colon + 1)};
  return internal::IsWellFormed(credentials.user, credentials.secret)
             ? std::optional(std::move(credentials))
             : std::nullopt;
}

}  // namespace quorate::gateway
