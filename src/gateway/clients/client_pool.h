// Finds the UserClient for a request's credentials.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "quorate/client.h"
#include "src/gateway/clients/logins.h"
#include "src/gateway/clients/user_client.h"
#include "src/gateway/message/credentials.h"
#include "src/gateway/message/load.h"
#include "src/gateway/sharing/client_memory.h"

namespace quorate::gateway {

// Holds one UserClient per user, because nodes authenticate connections and not requests. Used only
// on the thread that runs `loop`.
//
// An unverified password gets a temporary client that is named after the caller's address, so the
// nodes count a wrong guess against that address. Once verified, the password gets one client
// for all addresses.
//
// Each thread of a port has its own pool. They share their limits, and what they know of passwords.
class ClientPool : public std::enable_shared_from_this<ClientPool> {
 public:
  ClientPool(boost::asio::io_context& loop, MemberOptions options, HttpLoad& load);

  const MemberOptions& options() const { return options_; }
  std::shared_ptr<ReadConfirmer> NewReadConfirmer();
  // `from` is the caller's address. While the pool is full, further users get temporary clients.
  // Returns null if a password would have to be verified while too many others are being verified.
  // Each of them has a connection of its own.
  std::shared_ptr<UserClient> Get(const Credentials& credentials,
                                  const boost::asio::ip::address& from);
  // True if the credentials need no password, or if the nodes have accepted it from this address.
  bool IsVerified(const Credentials& credentials, const boost::asio::ip::address& from) const;
  // Called after a denied request. If the client's password is no longer valid, it evicts the
  // client, and logs a failed login of the caller at `from`.
  void EvictUnlessAuthenticated(const Credentials& credentials,
                                const std::optional<boost::asio::ip::address>& from);
  // The pool does this itself for the passwords that the nodes reject.
  void LogFailedLogin(const boost::asio::ip::address& from, std::string_view reason) const;
  // Does nothing if another client has replaced this one.
  void Evict(const Credentials& credentials, const UserClient* client);

 private:
  using Address = Logins::Address;
  using Key = Logins::Key;

  struct Entry {
    std::shared_ptr<UserClient> user_client;
    std::set<Address> addresses{};  // that Logins has admitted, so that a request needs no lock
    bool used = true;               // since the last sweep
  };
  // Of all pools of the port.
  struct Totals {
    std::atomic<std::size_t> entries = 0;
    std::atomic<std::uint64_t> serial = 0;
  };

  std::shared_ptr<UserClient> MakeClient(const Credentials& credentials, const std::string& label,
                                         UserClient::Lifetime lifetime);
  Entry* FindOrAdd(const Credentials& credentials);
  void Remove(const Key& key);
  std::shared_ptr<UserClient> GetWithPassword(const Credentials& credentials, const Address& from);
  std::shared_ptr<UserClient> Verify(const Credentials& credentials, const Address& from);
  void OnVerified(const Credentials& credentials, const Address& from, UserClient& temporary);
  void ScheduleSweep();
  void Sweep();

  boost::asio::io_context& loop_;
  const MemberOptions options_;
  HttpLoad& load_;
  const std::shared_ptr<Logins> logins_;
  const std::shared_ptr<Totals> totals_;
  const ClientMemory memory_;
  const ClientMemory temporary_memory_;  // apart, so that wrong passwords do not fill the pool
  // The node's own client is never evicted.
  const std::shared_ptr<UserClient> own_;
  std::map<Key, Entry> by_user_;
  std::map<std::pair<Key, Address>, std::shared_ptr<UserClient>> verifying_;
  boost::asio::steady_timer sweep_timer_;
  bool sweep_scheduled_ = false;
};

}  // namespace quorate::gateway
