#include "client/tls/revocation_watch.h"

#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>
#include <vector>

#include "client/common/fork.h"
#include "client/tls/openssl_use.h"

namespace quorate::tls {

struct WatchedConnection {
  Chain chain;
  ChainRules rules;
  int socket = -1;
  std::string problem;  // written once, before `is_rejected`
  std::atomic<bool> is_rejected = false;
};

namespace {

// Empty if the connection may stay. The peer's identity cannot have changed since its handshake.
std::string FindChainProblem(const WatchedConnection& connection, SSL_CTX* context) {
  const OpenSslUse openssl;
  if (!openssl) return "";
  const auto verified = VerifyChain(context, connection.chain, connection.rules);
  return verified ? std::string() : verified.error().reason;
}

// Connections that are equal in this order get the same verdict.
struct ByChainAndRules {
  bool operator()(const WatchedConnection* one, const WatchedConnection* other) const {
    if (one->rules != other->rules) return one->rules < other->rules;
    return std::ranges::lexicographical_compare(
        one->chain, other->chain, [](const SharedCertificate& a, const SharedCertificate& b) {
          return X509_cmp(a.get(), b.get()) < 0;
        });
  }
};

}  // namespace

void WatchedConnections::Apply(const std::shared_ptr<SSL_CTX>& latest) {
  std::vector<Pointer> open;
  {
    const ForkSafeLock lock(mutex_);
    latest_ = latest;
    open.assign(connections_.begin(), connections_.end());
  }
  std::map<const WatchedConnection*, std::string, ByChainAndRules> problems;
  for (const Pointer& connection : open) {
    const auto [entry, is_new] = problems.try_emplace(connection.get());
    if (is_new) entry->second = FindChainProblem(*connection, latest.get());
    EndIfRejected(connection, entry->second);
  }
}

void WatchedConnections::Add(const Pointer& connection, const SSL_CTX* verified_by) {
  std::shared_ptr<SSL_CTX> latest;
  {
    const ForkSafeLock lock(mutex_);
    connections_.insert(connection);
    latest = latest_;
  }
  if (latest == nullptr || latest.get() == verified_by) return;
  EndIfRejected(connection, FindChainProblem(*connection, latest.get()));
}

void WatchedConnections::Remove(const Pointer& connection) {
  const ForkSafeLock lock(mutex_);
  connections_.erase(connection);
}

void WatchedConnections::EndIfRejected(const Pointer& connection, const std::string& problem) {
  if (problem.empty()) return;
  const ForkSafeLock lock(mutex_);
  if (connections_.erase(connection) == 0) return;  // its descriptor may have been reused
  connection->problem = problem;
  connection->is_rejected = true;
  ::shutdown(connection->socket, SHUT_RDWR);
}

RevocationWatch::RevocationWatch(std::shared_ptr<WatchedConnections> watched,
                                 const SSL_CTX* context, const PeerCheck& check, int socket)
    : watched_(std::move(watched)), connection_(std::make_shared<WatchedConnection>()) {
  connection_->chain = check.accepted;
  connection_->rules = check.rules();
  connection_->rules.ignores_expiry = true;
  connection_->socket = socket;
  watched_->Add(connection_, context);
}

RevocationWatch::~RevocationWatch() {
  watched_->Remove(connection_);
}

const char* RevocationWatch::problem() const {
  return connection_->is_rejected ? connection_->problem.c_str() : nullptr;
}

}  // namespace quorate::tls
