// The clients through which /v1/ or the etcd port reaches the cluster for one user. They are
// ordinary users of the client library.
#pragma once

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/member_client.h"
#include "src/gateway/clients/read_identity.h"
#include "src/gateway/clients/scanner_pool.h"
#include "src/gateway/clients/user_usage.h"
#include "src/gateway/message/load.h"
#include "src/gateway/sharing/client_memory.h"
#include "src/gateway/sharing/lanes.h"

namespace quorate::gateway {

// Used only on the thread that runs `loop`.
class UserClient : public std::enable_shared_from_this<UserClient> {
 public:
  // A temporary client serves only the current requests, so it opens no session.
  enum class Lifetime : std::uint8_t { kTemporary, kPooled };

  UserClient(boost::asio::io_context& loop, const MemberOptions& member, HttpLoad& load,
             const ClientMemory& memory, Lifetime lifetime);

  // The client for the calls of a lane. It is this one for small calls, and otherwise one with its
  // own connections and session. A temporary client serves all lanes, so that its password is
  // checked only once.
  std::shared_ptr<UserClient> For(Lane lane);

  // The session that lets a write be retried after a lost reply and still execute only once. It is
  // opened in the background and is empty until then, so the first write does not wait for it.
  // It is also empty while it is full, so that no caller fails because of another.
  Session session();

  // Names the client that replaces this temporary one. Event streams continue there, and it opens
  // its session now if this one was used for a write.
  void HandOverTo(const std::shared_ptr<UserClient>& pooled);
  std::shared_ptr<UserClient> successor() const { return successor_.lock(); }

  boost::asio::io_context& loop() const { return loop_; }
  const MemberOptions& member_options() const { return member_; }
  HttpLoad& load() const { return load_; }
  const ClientMemory& memory() const { return memory_; }
  // Empty if the client connects as a member.
  const std::string& name() const { return member_.sign_in.user; }
  // The nodes have accepted the user's password, or it needs none.
  bool is_verified() const {
    return lifetime_ == Lifetime::kPooled || member_.sign_in.secret.empty();
  }
  bool is_temporary() const { return lifetime_ == Lifetime::kTemporary; }
  // This client's name in the nodes' logs.
  const std::string& label() const { return member_.name; }

  // Called when the cluster denies the user, for example after a password change. It gets the
  // caller's address, unless the denied request was the port's own.
  std::function<void(const std::optional<boost::asio::ip::address>& from)> on_denied;
  // Null unless this client verifies a password. Empty until the nodes have accepted it.
  std::shared_ptr<std::string> accepted_user;
  MemberClient client;
  const std::shared_ptr<UserUsage> usage;
  const std::shared_ptr<ScannerPool> scanners;
  KnownIdentity identity;                // for LocalReads
  std::weak_ptr<void> shared_watch_hub;  // of the user's event streams, which own it

 private:
  void OpenSession();

  boost::asio::io_context& loop_;
  const MemberOptions member_;
  HttpLoad& load_;
  const ClientMemory memory_;
  const memory::Charge charge_;
  const Lifetime lifetime_;
  std::array<std::shared_ptr<UserClient>, 5> lane_clients_;  // created on first use
  bool serves_one_lane_ = false;
  std::weak_ptr<UserClient> successor_;
  Session session_;
  bool has_written_ = false;
  bool opening_ = false;
};

}  // namespace quorate::gateway
