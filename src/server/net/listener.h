// A listening socket.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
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

  // Takes the address without accepting anything yet. kLocked: the port is in use. kIo: the name or
  // the address is not there, which may change, as while a machine starts. `what` names the address
  // for people, e.g. "--client-addr".
  static storage::Result<std::unique_ptr<Listener>> Bind(boost::asio::io_context& io,
                                                         const HostPort& address,
                                                         const std::string& what);

  storage::Status Start(Accepted accepted);
  void Stop();
  // Closes each new connection at once while the process has this many descriptors open.
  void SetDescriptorLimit(std::size_t limit) { descriptor_limit_ = limit; }
  // True if the descriptor of this accepted socket shows that the limit is near.
  bool IsNearLimit(boost::asio::ip::tcp::socket& socket) const {
    return std::cmp_greater_equal(socket.native_handle(), descriptor_limit_ / 8 * 7);
  }
  // Leaves further connections in the kernel's backlog. Only `accepted` may call it, and exactly
  // one Resume() must follow after `accepted` has returned.
  void Pause() { paused_ = true; }
  void Resume();
  // What was taken: of a name, the first address that it stands for on this machine.
  const boost::asio::ip::tcp::endpoint& bound() const { return bound_; }

 private:
  Listener(boost::asio::io_context& io, const boost::asio::ip::tcp::endpoint& endpoint)
      : acceptor_(io), retry_(io), bound_(endpoint) {}
  void AcceptNext();
  void AcceptWaiting();
  void Admit(boost::asio::ip::tcp::socket socket);

  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer retry_;
  const boost::asio::ip::tcp::endpoint bound_;
  Accepted accepted_;
  bool paused_ = false;
  std::size_t descriptor_limit_ = SIZE_MAX;
};

// "127.0.0.1:7001"
std::string ToText(const boost::asio::ip::tcp::endpoint& endpoint);

}  // namespace quorate::server
