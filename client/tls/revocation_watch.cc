#include "client/tls/revocation_watch.h"

#include <sys/socket.h>

#include <atomic>
#include <map>
#include <set>
#include <vector>

#include "client/common/fork.h"
#include "client/common/mutex.h"
#include "client/tls/openssl_use.h"
#include "client/tls/revocation.h"

namespace quorate::tls {

struct RevocationWatch::Connection {
  struct Free {
    void operator()(STACK_OF(X509) * owned) const {
      if (const OpenSslUse openssl; openssl) sk_X509_pop_free(owned, X509_free);
    }
  };

  std::string ca_file;
  std::unique_ptr<STACK_OF(X509), Free> chain;
  int socket = -1;
  std::atomic<bool> revoked = false;
};

namespace {

// The watched connections of this process. Each connection meets each load: the later of Add() and
// Apply() checks it. Checks run without the mutex, because they may verify signatures.
class WatchedConnections {
 public:
  using Pointer = std::shared_ptr<RevocationWatch::Connection>;

  void Add(const Pointer& connection) {
    std::shared_ptr<X509_STORE> trusted;
    {
      const MutexLock lock(mutex_);
      connections_.insert(connection);
      trusted = latest_[connection->ca_file].lock();
    }
    if (trusted != nullptr) EndIfRevoked(connection, *trusted);
  }

  void Remove(const Pointer& connection) {
    const MutexLock lock(mutex_);
    connections_.erase(connection);
  }

  void Apply(const std::string& ca_file, const std::shared_ptr<X509_STORE>& trusted) {
    std::vector<Pointer> affected;
    {
      const MutexLock lock(mutex_);
      latest_[ca_file] = trusted;
      for (const Pointer& connection : connections_) {
        if (connection->ca_file == ca_file) affected.push_back(connection);
      }
    }
    for (const Pointer& connection : affected) EndIfRevoked(connection, *trusted);
  }

 private:
  void EndIfRevoked(const Pointer& connection, X509_STORE& trusted) QUORATE_EXCLUDES(mutex_) {
    if (const OpenSslUse openssl; !openssl || !IsRevoked(connection->chain.get(), trusted)) return;
    const MutexLock lock(mutex_);
    if (!connections_.contains(connection)) return;  // its descriptor may have been reused
    connection->revoked = true;
    ::shutdown(connection->socket, SHUT_RDWR);
  }

  Mutex mutex_;
  std::set<Pointer> connections_ QUORATE_GUARDED_BY(mutex_);
  std::map<std::string, std::weak_ptr<X509_STORE>> latest_ QUORATE_GUARDED_BY(mutex_);  // by file
};

}  // namespace

void EndRevokedConnections(const std::string& ca_file, const std::shared_ptr<X509_STORE>& trusted) {
  PerProcess<WatchedConnections>().Apply(ca_file, trusted);
}

RevocationWatch::RevocationWatch(const std::string& ca_file, STACK_OF(X509) * chain, int socket)
    : connection_(std::make_shared<Connection>()) {
  connection_->ca_file = ca_file;
  connection_->chain.reset(X509_chain_up_ref(chain));
  connection_->socket = socket;
  PerProcess<WatchedConnections>().Add(connection_);
}

RevocationWatch::~RevocationWatch() {
  PerProcess<WatchedConnections>().Remove(connection_);
}

bool RevocationWatch::revoked() const {
  return connection_->revoked;
}

}  // namespace quorate::tls
