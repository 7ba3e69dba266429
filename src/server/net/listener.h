// Listens on one port, with a socket for each of its local addresses.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "client/common/address.h"
#include "base/result.h"

namespace quorate::server {

// For the loop's thread.
class Listener {
 public:
  using Accepted = std::function<void(boost::asio::ip::tcp::socket)>;

  // Binds every address of the host that belongs to this machine, without accepting anything yet.
  // `[::]` stands for all addresses of both families. Fails with kLocked if the port is in use, and
  // with kIo if the name or the address is missing, which may change while a machine starts. `what`
  // names the address in errors, e.g. "--client-addr".
  static storage::Result<std::unique_ptr<Listener>> Bind(boost::asio::io_context& io,
                                                         const HostPort& address,
                                                         const std::string& what);

  storage::Status Start(Accepted accepted);
  void Stop();
  // Closes each new connection at once while the process has this many descriptors open.
  void SetDescriptorLimit(std::size_t limit) { descriptor_limit_ = limit; }
  std::size_t descriptor_limit() const { return descriptor_limit_; }
  // True if the descriptor of this accepted socket shows that the limit is near.
  bool IsNearLimit(boost::asio::ip::tcp::socket& socket) const {
    return std::cmp_greater_equal(socket.native_handle(), descriptor_limit_ / 8 * 7);
  }
  // Leaves further connections in the kernel's backlog. Only `accepted` may call it, and exactly
  // one Resume() must follow after `accepted` has returned.
  void Pause() { paused_ = true; }
  void Resume();
  // One of the bound addresses, at which this machine reaches the port.
  const boost::asio::ip::tcp::endpoint& bound() const { return sockets_.front().endpoint; }
  // All bound addresses, separated by commas.
  std::string DescribeBound() const;
  // True if no other machine can connect.
  bool IsLoopbackOnly() const;

 private:
  struct Socket {
    boost::asio::ip::tcp::endpoint endpoint;
    boost::asio::ip::tcp::acceptor acceptor;
    boost::asio::steady_timer retry;
    bool waiting = false;  // for a connection or for `retry`
  };

  Listener() = default;
  boost::system::error_code AddSocket(boost::asio::io_context& io,
                                      const boost::asio::ip::tcp::endpoint& endpoint);
  void AwaitConnection(Socket& socket);
  void AcceptWaiting(Socket& socket);
  void Admit(boost::asio::ip::tcp::socket socket, boost::asio::ip::tcp protocol);

  std::list<Socket> sockets_;  // never empty after Bind()
  Accepted accepted_;
  bool paused_ = false;
  std::size_t descriptor_limit_ = SIZE_MAX;
};

// "127.0.0.1:7001"
std::string ToText(const boost::asio::ip::tcp::endpoint& endpoint);

}  // namespace quorate::server
