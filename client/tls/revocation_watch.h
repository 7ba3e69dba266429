// Ends open connections when a revocation list that names their peer is loaded. Every TLS stream
// takes part, so no port and no protocol needs code of its own. Thread-safe.
#pragma once

#include <openssl/x509.h>

#include <memory>
#include <string>

namespace quorate::tls {

// Applies the lists in `trusted`, which were just loaded from `ca_file`, to all connections of this
// process that use that file. These include the connections of a node's own clients, which serve
// its HTTP and etcd ports, and those whose handshake began with older lists.
void EndRevokedConnections(const std::string& ca_file, const std::shared_ptr<X509_STORE>& trusted);

// Watches one connection whose handshake has verified `chain`. A revocation shuts the socket down,
// which wakes its owner. The socket must therefore stay open while the watch exists.
class RevocationWatch {
 public:
  RevocationWatch(const std::string& ca_file, STACK_OF(X509) * chain, int socket);
  ~RevocationWatch();
  RevocationWatch(const RevocationWatch&) = delete;
  RevocationWatch& operator=(const RevocationWatch&) = delete;

  // If true, the connection must not be read or written any more.
  bool revoked() const;

  struct Connection;

 private:
  const std::shared_ptr<Connection> connection_;
};

}  // namespace quorate::tls
