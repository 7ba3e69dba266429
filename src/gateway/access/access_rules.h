// Decides which callers may use /v1/. Local programs always may, and remote programs may with
// --http-api. Cross-origin requests from browsers are always rejected.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "quorate/options.h"
#include "src/gateway/access/host_names.h"
#include "src/gateway/message/credentials.h"
#include "src/gateway/message/message.h"

namespace quorate::gateway {

// The user name with which a gateway forwards a caller that has no credentials.
inline constexpr std::string_view kAnonymousUser = "?";

struct AccessRules {
  bool allow_remote = false;
  std::set<std::string> host_names;  // this node's names, in lower case
  CertificateNames certificate_names{};
  // Whether access control is on. The node updates it once a second. It only decides whether the
  // connections of a user share their limits, and never what a caller may do.
  std::shared_ptr<std::atomic<bool>> has_users = std::make_shared<std::atomic<bool>>(false);
};

// Whether callers from this address may reach the cluster through this node.
bool IsAllowedAddress(const boost::asio::ip::address& from, const AccessRules& rules);
Validation<const char*> ValidateHostHeader(const HttpRequest& request, const AccessRules& rules);
// True for a request from a page that this node did not serve.
bool IsCrossOrigin(const HttpRequest& request);
// Checks the remote address, the Host header and the browser's origin headers.
Validation<const char*> ValidateAccess(const HttpRequest& request, const AccessRules& rules);
// Returns the credentials with which the request is forwarded to the cluster. They come from the
// Authorization header or else from the client certificate. Empty if that header is malformed or
// arrived without TLS.
std::optional<Credentials> CredentialsOf(const HttpRequest& request);
// The same, without regard to the Authorization header.
Credentials CertificateCredentialsOf(const HttpRequest& request);
// True if a gateway with these options can pass its callers' identities on to the nodes.
inline bool SupportsUsers(const Options& options) {
  return !options.tls.authority.empty() || options.sign_in_without_tls;
}
bool HasBasicAuthorization(const HttpRequest& request);

}  // namespace quorate::gateway
