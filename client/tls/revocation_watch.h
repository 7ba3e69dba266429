// Ends open connections when their peer's certificate is revoked or its CA is removed. Every TLS
// stream takes part, so no port and no protocol needs code of its own. Thread-safe.
#pragma once

#include <openssl/x509.h>

#include <memory>
#include <string>

namespace quorate::tls {

// Applies the lists in `trusted`, which were just loaded from `ca_file`, to all connections of this
// process that use that file. These include the connections of a node's own clients, which serve
// its HTTP and etcd ports, and those whose handshake began with older lists.
// With `drops_missing_cas`, a CA that `trusted` lacks counts as revoked too.
void EndRevokedConnections(const std::string& ca_file, const std::shared_ptr<X509_STORE>& trusted,
                           bool drops_missing_cas);

// Watches one connection whose handshake has verified `chain`. A revocation shuts the socket down,
// which wakes its owner. The socket must therefore stay open while the watch exists.
class RevocationWatch {
 public:
  RevocationWatch(const std::string& ca_file, STACK_OF(X509) * chain, int socket);
  ~RevocationWatch();
  RevocationWatch(const RevocationWatch&) = delete;
  RevocationWatch& operator=(const RevocationWatch&) = delete;

  // Null, or why the connection must not be used any more, as in "has been revoked".
  const char* problem() const;

  struct Connection;

 private:
  const std::shared_ptr<Connection> connection_;
};

}  // namespace quorate::tls
