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
  std::atomic<const char*> problem = nullptr;
};

namespace {

struct LoadedTrust {
  std::weak_ptr<X509_STORE> store{};
  bool drops_missing_cas = false;
};

const char* FindChainProblem(const STACK_OF(X509) * chain, const LoadedTrust& trust) {
  const OpenSslUse openssl;
  const std::shared_ptr<X509_STORE> store = trust.store.lock();
  if (!openssl || store == nullptr) return nullptr;
  if (IsRevoked(chain, *store)) return "has been revoked";
  const bool is_dropped = trust.drops_missing_cas && !HasTrustAnchor(chain, *store);
  return is_dropped ? "is signed by a CA that is no longer trusted" : nullptr;
}

// The watched connections of this process. Each connection meets each load: the later of Add() and
// Apply() checks it. Checks run without the mutex, because they may verify signatures.
class WatchedConnections {
 public:
  using Pointer = std::shared_ptr<RevocationWatch::Connection>;

  void Add(const Pointer& connection) {
    LoadedTrust trust;
    {
      const MutexLock lock(mutex_);
      connections_.insert(connection);
      trust = latest_[connection->ca_file];
    }
    EndIfRevoked(connection, trust);
  }

  void Remove(const Pointer& connection) {
    const MutexLock lock(mutex_);
    connections_.erase(connection);
  }

  void Apply(const std::string& ca_file, const LoadedTrust& trust) {
    std::vector<Pointer> affected;
    {
      const MutexLock lock(mutex_);
      latest_[ca_file] = trust;
      for (const Pointer& connection : connections_) {
        if (connection->ca_file == ca_file) affected.push_back(connection);
      }
    }
    for (const Pointer& connection : affected) EndIfRevoked(connection, trust);
  }

 private:
  void EndIfRevoked(const Pointer& connection, const LoadedTrust& trust) QUORATE_EXCLUDES(mutex_) {
    const char* const problem = FindChainProblem(connection->chain.get(), trust);
    if (problem == nullptr) return;
    const MutexLock lock(mutex_);
    if (!connections_.contains(connection)) return;  // its descriptor may have been reused
    connection->problem = problem;
    ::shutdown(connection->socket, SHUT_RDWR);
  }

  Mutex mutex_;
  std::set<Pointer> connections_ QUORATE_GUARDED_BY(mutex_);
  std::map<std::string, LoadedTrust> latest_ QUORATE_GUARDED_BY(mutex_);  // by file
};

}  // namespace

void EndRevokedConnections(const std::string& ca_file, const std::shared_ptr<X509_STORE>& trusted,
                           bool drops_missing_cas) {
  PerProcess<WatchedConnections>().Apply(ca_file, {trusted, drops_missing_cas});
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

const char* RevocationWatch::problem() const {
  return connection_->problem;
}

}  // namespace quorate::tls
