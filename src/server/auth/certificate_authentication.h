// Certificate authentication (mutual TLS). The TLS handshake has already verified the certificate
// (net/transport_security.h). These functions map it to a user. For the event loop's thread.
#pragma once

#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "src/server/protocol/request.h"

namespace quorate::server {

// The user name that a member sends for an HTTP client without credentials.
inline constexpr std::string_view kAnonymousViaMember = "?";

// Sets Client::user to the user of the certificate, or clears it if there is no certificate. A
// confidential connection from this process counts as a member's. Sets Client::via_member if a
// member's hello names a user. The client must be connected.
void AuthenticateByCertificate(Client& client, const wire::HelloRequest& hello);

// Accepts a user name without a password, and sets Client::user. Only a member may send one,
// because its HTTP gateway has already authenticated that user. Other clients get DENIED.
Validation<wire::Error> AuthenticateViaMember(Client& client, const std::string& user);

// Whether a connected gateway is a member's HTTP or etcd port. With TLS, its certificate proves
// that. Without TLS, it must have come through the peer port, or from this process.
bool IsPortOfMember(const Client& client);

}  // namespace quorate::server
