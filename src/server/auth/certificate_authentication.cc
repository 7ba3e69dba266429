#include "src/server/auth/certificate_authentication.h"

#include "src/server/net/connection.h"
#include "src/server/net/own_socket.h"
#include "src/server/net/transport_security.h"
#include "src/server/protocol/errors.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

// The gateways use pipes. The console uses TCP, because it also diagnoses the client port.
bool IsOwnConnection(const tls::Stream& stream) {
  return stream.is_pipe() || IsFromThisProcess(stream.socket());
}

}  // namespace

void AuthenticateByCertificate(Client& client, const wire::HelloRequest& hello) {
  const tls::Stream& stream = client.connection->stream();
  const bool is_own = !stream.secure() && stream.confidential() && IsOwnConnection(stream);
  client.user =
      is_own ? std::string(storage::AccessPolicy::kPeerUser) : TransportSecurity::UserOf(stream);
  client.via_member = client.user == storage::AccessPolicy::kPeerUser && !hello.user().empty();
}

Validation<wire::Error> AuthenticateViaMember(Client& client, const std::string& user) {
  if (!client.via_member) {
    return std::unexpected(
        MakeError(wire::DENIED, wire::CAUSE_PASSWORD_REQUIRED, "a user name requires a password"));
  }
  client.user = user == kAnonymousViaMember ? "" : user;
  return {};
}

bool IsPortOfMember(const Client& client) {
  const tls::Stream& stream = client.connection->stream();
  if (stream.secure()) return TransportSecurity::UserOf(stream) == storage::AccessPolicy::kPeerUser;
  return client.memory->is_gateway() || IsOwnConnection(stream);
}

}  // namespace quorate::server
