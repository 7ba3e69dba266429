// Ends the open connections whose peers would fail a new handshake, for another reason than expiry.
// Every TLS stream takes part, so no port and no protocol needs code of its own. Thread-safe.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <set>
#include <string>

#include "client/common/mutex.h"
#include "client/tls/verification.h"

namespace quorate::tls {

struct WatchedConnection;

// The connections of one set of files, across its reloads. Each connection meets each reload: the
// later of Add() and Apply() checks it. Checks run without the mutex, because they are slow.
class WatchedConnections {
 public:
  // Checks all connections with `latest`, including those whose handshake has only begun.
  void Apply(const std::shared_ptr<SSL_CTX>& latest) QUORATE_EXCLUDES(mutex_);

 private:
  friend class RevocationWatch;
  using Pointer = std::shared_ptr<WatchedConnection>;

  void Add(const Pointer& connection, const SSL_CTX* verified_by) QUORATE_EXCLUDES(mutex_);
  void Remove(const Pointer& connection) QUORATE_EXCLUDES(mutex_);
  void EndIfRejected(const Pointer& connection, const std::string& problem)
      QUORATE_EXCLUDES(mutex_);

  Mutex mutex_;
  std::set<Pointer> connections_ QUORATE_GUARDED_BY(mutex_);
  std::shared_ptr<SSL_CTX> latest_ QUORATE_GUARDED_BY(mutex_);  // null until the first reload
};

// Watches one connection that has passed `check` in a handshake with `context`. A rejection shuts
// the socket down, which wakes its owner. The socket must therefore stay open while the watch
// exists.
class RevocationWatch {
 public:
  RevocationWatch(std::shared_ptr<WatchedConnections> watched, const SSL_CTX* context,
                  const PeerCheck& check, int socket);
  ~RevocationWatch();
  RevocationWatch(const RevocationWatch&) = delete;
  RevocationWatch& operator=(const RevocationWatch&) = delete;

  // Null, or why the connection must not be used any more, as in "has been revoked".
  const char* problem() const;

 private:
  const std::shared_ptr<WatchedConnections> watched_;
  const std::shared_ptr<WatchedConnection> connection_;
};

}  // namespace quorate::tls
