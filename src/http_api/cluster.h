// How /v1/ reaches the cluster: as any other client does.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>

#include "quorate/client.h"
#include "src/http_api/scanners.h"

namespace quorate::http_api {

// For the thread that runs the loop.
class Cluster : public std::enable_shared_from_this<Cluster> {
 public:
  Cluster(boost::asio::io_context& loop, const Options& options)
      : client(loop, options), scanners(std::make_shared<Scanners>(loop, options)) {}

  // Has a write whose answer was lost asked for again, and executed once. None until it is open:
  // the first write need not wait for that.
  const Session& session();

  // It holds a session, or is opening one.
  bool has_session() const { return opening_ || (session_ && !session_.lost()); }

  // Called when the cluster denies it a session, as after a failed sign-in.
  std::function<void()> on_session_denied;
  Client client;
  const std::shared_ptr<Scanners> scanners;

 private:
  Session session_;
  bool opening_ = false;
};

// One for each who asks, since nodes know a connection's user and not a request's. For the thread
// that runs the loop.
class Clusters : public std::enable_shared_from_this<Clusters> {
 public:
  Clusters(boost::asio::io_context& loop, Options options)
      : loop_(loop), options_(std::move(options)) {
    For({});
  }

  // `from`: the address that it asks from.
  std::shared_ptr<Cluster> For(const SignIn& who, const boost::asio::ip::address& from = {});
  // After a denial. Drops the client, so that wrong secrets do not displace valid ones. A client
  // with a session stays while its sign-in is valid: otherwise each denied write would open a new
  // session.
  void ForgetUnlessSignedIn(const SignIn& who, const boost::asio::ip::address& from);

 private:
  // A secret is proven for one address only: guesses from another must reach the nodes, which count
  // them.
  using Key = std::tuple<std::string, std::string, boost::asio::ip::address>;
  static Key KeyOf(const SignIn& who, const boost::asio::ip::address& from) {
    return {who.user, who.secret, who.secret.empty() ? boost::asio::ip::address() : from};
  }

  struct Kept {
    std::shared_ptr<Cluster> cluster;
    std::uint64_t used = 0;  // at which call of For()
  };

  // Never this node's own: it holds certificates that the files may have no longer.
  void ForgetOne();

  boost::asio::io_context& loop_;
  const Options options_;
  std::map<Key, Kept> by_user_;
  std::uint64_t calls_ = 0;
};

}  // namespace quorate::http_api
