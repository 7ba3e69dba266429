#include "src/server/net/transport_security.h"

#include <format>
#include <utility>

#include "client/proto/frame.h"
#include "client/tls/credentials_cache.h"
#include "src/server/util/clock.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {
namespace {

using Tcp = boost::asio::ip::tcp;

// TLS is recognised by its first three bytes: 0x16, 0x03 and a non-zero byte. A plaintext frame
// that began like that would be at least this long. The first frame of a connection is a hello,
// which has no body and is therefore shorter.
constexpr std::size_t kShortestTlsLookalike =
    0x01 << 16 | tls::kHandshakePrefix[1] << 8 | tls::kHandshakePrefix[0];
static_assert(kShortestTlsLookalike > wire::kMaxHeaderBytes + wire::kFrameHeaderBytes);

// Makes a supervisor start the node again. During a renewal, files may be missing, incomplete or
// mismatched. A certificate or a CA may be outside its dates only because the clock is not set yet.
constexpr storage::ErrorCode kMayBeRenewed = storage::ErrorCode::kIo;

}  // namespace

bool IsTlsHandshake(std::size_t length) {
  const bool has_prefix = (length & 0xff) == tls::kHandshakePrefix[0] &&
                          (length >> 8 & 0xff) == tls::kHandshakePrefix[1];
  return has_prefix && (length >> 16 & 0xff) != 0;
}

storage::Result<TransportSecurity> TransportSecurity::Open(const TlsOptions& options,
                                                           raft::NodeId id) {
  TransportSecurity security;
  security.options_.trusts_network = options.trusts_network;
  if (!options.enabled()) return security;
  auto credentials = tls::ReloadableCredentials::Open(options.files);
  if (!credentials) return storage::Fail(kMayBeRenewed, credentials.error());
  security.options_ = options;
  security.credentials_ = *credentials;
  if (options.files.external) return security;
  const auto identity = (*credentials)->Get()->own_certificate()->identity;
  if (!identity || identity->member != id) {
    return storage::Fail(
        storage::ErrorCode::kInvalid,
        std::format("{}: this is node {}, but the certificate identifies {}. Use `quorate certs "
                    "create` to issue one for each member. A server certificate of etcd belongs in "
                    "--etcd-tls-certificate",
                    options.files.certificate, id, identity ? identity->ToString() : "no member"));
  }
  if (const auto valid = (*credentials)->Get()->ValidateForMember(*identity); !valid) {
    return storage::Fail(kMayBeRenewed, std::format("{}: the certificate {}",
                                                    options.files.certificate, valid.error()));
  }
  security.identity_ = *identity;
  return security;
}

tls::Stream TransportSecurity::Accept(Tcp::socket socket, Port port) const {
  if (credentials_ == nullptr) {
    tls::Stream plain(std::move(socket));
    if (options_.trusts_network) plain.TrustNetwork();
    return plain;
  }
  boost::system::error_code ignored;
  const auto host = socket.remote_endpoint(ignored).address();
  const char* const name = port == Port::kEtcd ? "etcd" : port == Port::kHttp ? "HTTP" : "client";
  tls::Stream stream = AcceptTls(std::move(socket), port);
  stream.ObservePeer([clients = clients_, host, name](const tls::Certificate& certificate) {
    return clients->Record(certificate, host.to_string(), name, BootTime());
  });
  return stream;
}

tls::Stream TransportSecurity::AcceptTls(Tcp::socket socket, Port port) const {
  if (options_.files.external) {
    const bool verifies = !options_.files.ca.empty();
    return tls::Stream::Accepted(std::move(socket), credentials_->Get(),
                                 verifies ? tls::ClientAuth::kOptional : tls::ClientAuth::kNone,
                                 {.by_common_name = true}, /*offer_http2=*/true);
  }
  const bool required =
      port == Port::kPeers || (port == Port::kClients && options_.require_client_certificate);
  return tls::Stream::Accepted(
      std::move(socket), credentials_->Get(),
      required ? tls::ClientAuth::kRequired : tls::ClientAuth::kOptional,
      {.cluster = identity_.cluster, .allow_clients = port != Port::kPeers}, port == Port::kEtcd);
}

std::string TransportSecurity::UserOf(const tls::Stream& stream) {
  if (!stream.secure() || !stream.peer_certificate() || !stream.peer_certificate()->identity)
    return "";
  const tls::Identity& identity = *stream.peer_certificate()->identity;
  return identity.member != 0 ? std::string(storage::AccessPolicy::kPeerUser) : identity.client;
}

Validation<const char*> TransportSecurity::ValidateEncryption(const tls::Stream& stream) const {
  if (credentials_ == nullptr || stream.secure() || options_.allow_plaintext) return {};
  if (stream.is_pipe()) return {};
  return std::unexpected("this port requires TLS, but the connection is plaintext");
}

Validation<const char*> TransportSecurity::ValidateHttpAccess(const tls::Stream& stream,
                                                              std::string_view path,
                                                              Port port) const {
  if (auto valid = ValidateEncryption(stream); !valid) return valid;
  if (!stream.secure() || stream.peer_certificate() || !options_.require_client_certificate) {
    return {};
  }
  if (port == Port::kEtcd) {
    if (path == "/version" || path == "/health" || path.starts_with("/livez") ||
        path.starts_with("/readyz"))
      return {};
    return std::unexpected(
        "a client certificate is required, except for /version, /health, /livez and /readyz");
  }
  if (path == "/healthz" || path == "/readyz" || path == "/metrics") return {};
  return std::unexpected(
      "a client certificate is required for all paths except /healthz, /readyz and /metrics");
}

Validation<> TransportSecurity::ValidateMemberId(const tls::Stream& stream,
                                                 raft::NodeId member) const {
  if (auto valid = ValidateEncryption(stream); !valid) return std::unexpected(valid.error());
  const auto& certificate = stream.peer_certificate();
  if (!certificate || !certificate->identity || certificate->identity->member == member) return {};
  return std::unexpected(
      std::format("the peer has the certificate of member {}, but claims to be member {}",
                  certificate->identity->member, member));
}

Validation<const char*> TransportSecurity::ValidateForUsers(
    const storage::AccessPolicy* access) const {
  if (access == nullptr || !access->enforced || authenticates()) return {};
  return std::unexpected(
      "access control is on, but nobody can authenticate without member certificates. Set "
      "--tls-authority, --tls-certificate and --tls-key on every node (docs/operations/tls.md)");
}

tls::Stream TransportSecurity::Dial(Tcp::socket socket, raft::NodeId member, bool plain) const {
  if (credentials_ == nullptr || plain) return tls::Stream(std::move(socket));
  return tls::Stream::Dialled(std::move(socket), credentials_->Get(),
                              {.cluster = identity_.cluster, .member = member});
}

void TransportSecurity::LendCredentials() const {
  if (credentials_ != nullptr) tls::LendCredentials(options_.files, credentials_);
}

std::shared_ptr<const tls::Credentials> TransportSecurity::credentials() const {
  return credentials_ == nullptr ? nullptr : credentials_->Get();
}

std::vector<std::string> TransportSecurity::HostNames() const {
  if (credentials_ == nullptr) return {};
  const auto current = credentials_->Get();
  const auto& certificate = current->own_certificate();
  return certificate ? certificate->hosts : std::vector<std::string>();
}

bool TransportSecurity::IsCertifiedFor(const std::string& host) const {
  const auto current = credentials_->Get();
  return tls::ValidateCertificate(*SSL_CTX_get0_certificate(current->context()), {.host = host})
      .has_value();
}

std::optional<tls::Expiries> TransportSecurity::FindExpiries() const {
  if (credentials_ == nullptr) return std::nullopt;
  return tls::FindExpiries(*credentials_->Get());
}

std::expected<bool, std::string> TransportSecurity::Reload() const {
  if (credentials_ == nullptr) return false;
  return credentials_->Reload();
}

std::expected<bool, std::string> TransportSecurity::ReloadIfStable() const {
  if (credentials_ == nullptr) return false;
  return credentials_->ReloadIfStable();
}

}  // namespace quorate::server
