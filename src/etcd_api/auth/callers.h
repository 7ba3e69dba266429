// Establishes the user of a call: by a token, by Basic authentication or by the client certificate,
// in that order. The nodes then check permissions and quotas as for any other client.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "quorate/client.h"
#include "src/etcd_api/auth/token_authority.h"
#include "src/etcd_api/rpc/node.h"
#include "src/etcd_api/rpc/shared_read.h"
#include "src/etcd_api/rpc/status.h"
#include "src/gateway/message/credentials.h"
#include "src/gateway/message/message.h"

namespace quorate::etcd_api {

class Callers {
 public:
  using Identity = std::expected<gateway::Credentials, Status>;

  // `own` connects as the node.
  Callers(const Node& node, Client& own);

  // Without member certificates there are no users, and every call acts as the node.
  bool supports_users() const { return supports_users_; }
  TokenAuthority& tokens() { return tokens_; }

  // Returns nullopt if the known keys do not confirm the request's token. Confirm() then decides.
  std::optional<Identity> Identify(const HttpRequest& request);
  // `request` must stay valid as long as `done` exists.
  void Confirm(const HttpRequest& request, std::function<void(const Identity&)> done);

  // Reads the users, as this node has applied them.
  void ReadAccess(SharedRead<Access>::Done done);
  // Reads them once this node has applied everything that is committed now. If it cannot catch up,
  // that is an error only while access control is on.
  void CatchUpAndReadAccess(SharedRead<Access>::Done done);

 private:
  using Clock = std::chrono::steady_clock;

  bool MayBeNewer(const HttpRequest& request);
  Identity VerifyToken(const HttpRequest& request, std::string_view token);

  const bool supports_users_;
  TokenAuthority tokens_;
  SharedRead<Access> access_read_;
  SharedRead<HistoryPage> catch_up_;  // a strong read at this node
  std::uint64_t index_ = 0;           // Access::index
  // The highest `index_` of all threads, so that a change on one of them takes effect on all.
  const std::shared_ptr<std::atomic<std::uint64_t>> newest_index_;
  bool enforced_ = false;
  std::map<std::string, std::string> token_keys_;
  Clock::time_point read_at_;  // of the fields above
  bool refreshing_ = false;
};

// The status of a call that needs users, on a node without a member certificate.
Status NoMemberTlsStatus();
// The status of a call that sent a password or a token without TLS.
Status PlaintextCredentialsStatus();
// The status of a call for whose password the ClientPool has no room.
Status TooManyPasswordsStatus();

}  // namespace quorate::etcd_api
