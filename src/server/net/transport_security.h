// The node's TLS configuration: which connections its ports accept, and which certificate it
// presents. client/tls has the underlying streams and certificate rules.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/common/validation.h"
#include "client/tls/certificate_expiry.h"
#include "client/tls/stream.h"
#include "raft/types.h"
#include "src/server/net/client_certificates.h"

namespace quorate::storage {
struct AccessPolicy;
}

namespace quorate::server {

// True if the length field of a connection's first frame is really the start of a TLS handshake.
bool IsTlsHandshake(std::size_t length);
inline constexpr const char* kTlsNotConfiguredReason =
    "received a TLS handshake, but this node has no certificate (--tls-certificate)";

struct TlsOptions {
  tls::Files files;              // TLS is off without files
  bool allow_plaintext = false;  // for migrating a running cluster to or from TLS
  // If true, a client without a certificate gets only the health probes and the metrics.
  bool require_client_certificate = true;
  // Without TLS, passwords may travel in plaintext. Only for --dev, while every port is on
  // loopback.
  bool trusts_network = false;
  bool enabled() const { return !files.ca.empty() || !files.certificate.empty(); }
};

// Thread-safe. Copies share their credentials, so a reload affects all of them.
class TransportSecurity {
 public:
  enum class Port : std::uint8_t { kPeers, kClients, kHttp, kEtcd };

  TransportSecurity() = default;  // TLS is off
  // Fails with kInvalid if a file cannot be loaded, if the certificate does not name member `id`,
  // or if other members would reject it. External files, which are for the etcd port, only have to
  // load.
  static storage::Result<TransportSecurity> Open(const TlsOptions& options, raft::NodeId id);

  bool enabled() const { return credentials_ != nullptr; }
  // True if this node can tell its users apart.
  bool authenticates() const { return enabled() || options_.trusts_network; }

  // Wraps an accepted socket. The TLS handshake rejects bad certificates before the stream can be
  // read, but it lets plaintext through: the caller must also use one of the validators below.
  tls::Stream Accept(boost::asio::ip::tcp::socket socket, Port port) const;
  // The user that the other side's certificate names (storage/state/access/access_control.h).
  // Empty if it presented no certificate.
  static std::string UserOf(const tls::Stream& stream);
  // Rejects a plaintext TCP connection if TLS is required.
  Validation<const char*> ValidateEncryption(const tls::Stream& stream) const;
  // ValidateEncryption(), and for an HTTP request to `path` also the need for a client certificate.
  Validation<const char*> ValidateHttpAccess(const tls::Stream& stream, std::string_view path,
                                             Port port) const;
  // ValidateEncryption(), and a peer's certificate must name the `member` that it claims to be.
  Validation<> ValidateMemberId(const tls::Stream& stream, raft::NodeId member) const;

  // Fails if `access`, which may be null, is enforced but no user can authenticate at this node.
  Validation<const char*> ValidateForUsers(const storage::AccessPolicy* access) const;

  // Wraps a socket connected to `member`, or to any member of the cluster if that is 0. `plain`
  // skips TLS.
  tls::Stream Dial(boost::asio::ip::tcp::socket socket, raft::NodeId member, bool plain) const;
  // True if a member that does not use TLS may be dialled in plaintext.
  bool may_dial_plaintext() const { return options_.allow_plaintext; }

  // Makes this process's clients, such as those of the gateways, use the node's credentials.
  void LendCredentials() const;

  const TlsOptions& options() const { return options_; }
  // Null without TLS.
  std::shared_ptr<const tls::Credentials> credentials() const;
  // The cluster name in the node's certificate. Empty without TLS.
  const std::string& cluster() const { return identity_.cluster; }
  // The DNS names and IP addresses in the node's current certificate. Empty without TLS.
  std::vector<std::string> HostNames() const;
  // Whether clients that connect to `host` accept the node's current certificate. Requires
  // enabled().
  bool IsCertifiedFor(const std::string& host) const;
  // When the node's certificate chain, the trusted CAs and their CRLs expire. Empty without TLS.
  std::optional<tls::Expiries> FindExpiries() const;
  // Those that were presented on accepted connections.
  ClientCertificates& client_certificates() const { return *clients_; }
  // Both reload changed files, as in tls::ReloadableCredentials, and block on the disk.
  std::expected<bool, std::string> ReloadIfStable() const;
  std::expected<bool, std::string> Reload() const;

 private:
  tls::Stream AcceptTls(boost::asio::ip::tcp::socket socket, Port port) const;

  TlsOptions options_;
  std::shared_ptr<tls::ReloadableCredentials> credentials_;  // null without TLS
  tls::Identity identity_;
  std::shared_ptr<ClientCertificates> clients_ = std::make_shared<ClientCertificates>();
};

}  // namespace quorate::server
