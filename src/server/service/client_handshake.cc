#include "src/server/service/client_handshake.h"

#include <optional>
#include <utility>

#include "client/proto/receipt.h"
#include "src/server/auth/authenticator.h"
#include "src/server/auth/authorizer.h"
#include "src/server/auth/certificate_authentication.h"
#include "src/server/clients/client_registry.h"
#include "src/server/clients/connection_log.h"
#include "src/server/metrics/metrics.h"
#include "src/server/net/transport_security.h"
#include "src/server/protocol/errors.h"
#include "src/server/rpc/request_memory.h"
#include "src/server/service/hello_handler.h"

namespace quorate::server {
namespace {

// A member's HTTP or etcd port decides for its own callers, at whichever node serves them.
bool NeedsAccessControl(const tls::Stream& stream, const wire::HelloRequest& hello,
                        bool port_relies_on_it) {
  if (port_relies_on_it && stream.secure() && !stream.peer_certificate()) return true;
  return hello.relies_on_access_control() &&
         (hello.user() == kAnonymousViaMember || !hello.secret().empty() ||
          !hello.token_key().empty());
}

// This connection comes from a member. Only its HTTP or etcd port knows the caller's address.
bool IsLoggedByPort(const Client& client, const wire::Error& error) {
  return client.via_member && client.is_gateway &&
         error.cause() == wire::CAUSE_AUTHENTICATION_FAILED;
}

}  // namespace

void ClientHandshake::OnHello(ClientConnection& client, const wire::Frame& frame) {
  wire::HelloRequest hello;
  wire::HelloReply reply;
  const tls::Stream& stream = client.connection->stream();
  if (const auto valid = deps_.security.ValidateEncryption(stream); !valid) {
    *reply.mutable_error() = MakeError(wire::UNSUPPORTED, wire::CAUSE_TLS, valid.error());
  } else {
    reply = deps_.hello.Handle(frame, client, hello);
  }
  if (reply.has_error()) return Finish(client, std::move(reply), frame.request_id);
  if (hello.probe()) {
    SendHelloReply(reply, frame.request_id, *client.connection);
    return deps_.clients.Remove(client);
  }
  client.needs_access_control = NeedsAccessControl(stream, hello, deps_.relies_on_access_control);
  client.wants_receipts = (frame.flags & wire::kFlagReceipts) != 0;
  deps_.authenticator.Authenticate(client.shared_from_this(), hello,
                                   [this, &client, reply = std::move(reply), id = frame.request_id](
                                       Validation<wire::Error> authenticated) mutable {
                                     if (!authenticated)
                                       *reply.mutable_error() = std::move(authenticated.error());
                                     Finish(client, std::move(reply), id);
                                   });
}

void ClientHandshake::Finish(ClientConnection& client, wire::HelloReply reply,
                             std::uint64_t request_id) {
  if (!reply.has_error()) {
    auto admitted = deps_.clients.ValidateShare(client);
    if (admitted) admitted = deps_.authorizer.AdmitClient(client);
    if (!admitted) *reply.mutable_error() = std::move(admitted.error());
  }
  const bool rejected = reply.has_error();
  if (rejected) deps_.metrics.CountRejection(reply.error());
  if (rejected && !IsLoggedByPort(client, reply.error())) {
    deps_.warnings.Warn("client handshake rejected", {.remote = client.connection.get()},
                        {{"reason", reply.error().message()}});
  }
  // The members may have changed while the password was checked.
  if (!rejected) deps_.hello.DescribeMembers(reply);
  SendHelloReply(reply, request_id, *client.connection,
                 client.wants_receipts ? wire::kFlagReceipts : 0);
  if (rejected) return deps_.clients.Remove(client);
  deps_.clients.MarkHelloDone(client);
  ChargeToUser(client, deps_.authorizer.enforced_access().get());
  client.host = client.connection->RemoteHost();
  client.address = client.connection->RemoteAddress();
  if (deps_.log.debugging()) {
    deps_.log.Debug("client connected",
                    {{"client", client.name}, {"remote", client.connection->RemoteAddress()}});
  }
}

void ClientHandshake::AnnounceMembers() {
  const std::optional<wire::HelloReply> notice = deps_.hello.TakeMemberNotice();
  if (!notice) return;
  for (const auto& client : deps_.clients.all()) {
    if (client->hello_done && client->wants_member_notices) {
      SendHelloReply(*notice, 0, *client->connection);
    }
  }
}

}  // namespace quorate::server
