#include "src/server/net/listener.h"

#include <algorithm>
#include <boost/asio/ip/v6_only.hpp>
#include <utility>
#include <vector>

#include "src/format/loopback.h"
#include "src/server/net/descriptor_shortage.h"

namespace quorate::server {
namespace {

using Tcp = boost::asio::ip::tcp;
using boost::system::error_code;
constexpr std::chrono::milliseconds kRetryAccept{100};

std::unexpected<storage::Error> CannotListen(storage::ErrorCode code, const HostPort& address,
                                            const std::string& what, const std::string& why) {
  return storage::Fail(code, "cannot listen on " + what + " " + address.ToString() + ": " + why);
}

// True if waiting cannot make the address usable: the kernel lacks IPv6, or a link-local address
// names no interface.
bool IsUnusable(const error_code& error) {
  return error == boost::asio::error::address_family_not_supported ||
         error == boost::asio::error::invalid_argument;
}

bool IsUnassigned(const error_code& error) {
  return error == boost::system::errc::address_not_available ||
         error == boost::asio::error::no_such_device;
}

std::unexpected<storage::Error> SocketFailure(const HostPort& address, const std::string& what,
                                             const error_code& error) {
  using storage::ErrorCode;
  if (error == boost::asio::error::address_in_use) {
    return CannotListen(ErrorCode::kLocked, address, what,
                        "the port is in use by another process; stop it or choose another port");
  }
  if (error == boost::asio::error::access_denied) {
    return CannotListen(ErrorCode::kInvalid, address, what,
                        "permission denied. Ports below 1024 require privileges");
  }
  return CannotListen(
      IsUnusable(error) ? ErrorCode::kInvalid : ErrorCode::kIo, address, what,
      IsUnassigned(error) ? "the address does not belong to this machine" : error.message());
}

// `[::]` gets a second socket for IPv4, so that no peer appears under an IPv4-mapped address, which
// loopback checks, limits and logs would take for another host. That socket comes first, because a
// container often has no ::1.
std::vector<Tcp::endpoint> EndpointsToBind(const Tcp::resolver::results_type& found) {
  std::vector<Tcp::endpoint> endpoints;
  const auto add = [&endpoints](const Tcp::endpoint& endpoint) {
    if (std::ranges::count(endpoints, endpoint) == 0) endpoints.push_back(endpoint);
  };
  for (const auto& entry : found) {
    const Tcp::endpoint endpoint = entry.endpoint();
    if (endpoint.address().is_unspecified()) add({Tcp::v4(), endpoint.port()});
    add(endpoint);
  }
  return endpoints;
}

}  // namespace

storage::Result<std::unique_ptr<Listener>> Listener::Bind(boost::asio::io_context& io,
                                                          const HostPort& address,
                                                          const std::string& what) {
  error_code error;
  Tcp::resolver resolver(io);
  const auto found =
      resolver.resolve(address.host, std::to_string(address.port), Tcp::resolver::passive, error);
  if (error || found.empty()) {
    return CannotListen(storage::ErrorCode::kIo, address, what,
                        "the name cannot be resolved: " + error.message());
  }
  std::unique_ptr<Listener> listener(new Listener());
  error_code skipped;
  // A name may also have addresses that this machine lacks. Other errors must not be hidden.
  for (const Tcp::endpoint& endpoint : EndpointsToBind(found)) {
    error = listener->AddSocket(io, endpoint);
    if (!error) continue;
    if (!IsUnassigned(error) && !IsUnusable(error)) return SocketFailure(address, what, error);
    if (!IsUnassigned(skipped)) skipped = error;
  }
  if (listener->sockets_.empty()) return SocketFailure(address, what, skipped);
  return listener;
}

error_code Listener::AddSocket(boost::asio::io_context& io, const Tcp::endpoint& endpoint) {
  Tcp::acceptor acceptor(io);
  error_code error;
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(Tcp::acceptor::reuse_address(true), error);
  if (!error && endpoint.address() == boost::asio::ip::address_v6::any()) {
    acceptor.set_option(boost::asio::ip::v6_only(true), error);
  }
  if (!error) acceptor.bind(endpoint, error);
  if (!error) sockets_.push_back({endpoint, std::move(acceptor), boost::asio::steady_timer(io)});
  return error;
}

storage::Status Listener::Start(Accepted accepted) {
  for (Socket& socket : sockets_) {
    error_code error;
    socket.acceptor.listen(boost::asio::socket_base::max_listen_connections, error);
    if (!error) socket.acceptor.non_blocking(true, error);
    if (!error) continue;
    return SocketFailure({socket.endpoint.address().to_string(), socket.endpoint.port()}, "address",
                         error);
  }
  accepted_ = std::move(accepted);
  Resume();
  return {};
}

void Listener::Stop() {
  for (Socket& socket : sockets_) {
    error_code ignored;
    socket.acceptor.close(ignored);
    socket.retry.cancel();
  }
}

void Listener::Resume() {
  paused_ = false;
  for (Socket& socket : sockets_) AwaitConnection(socket);
}

std::string Listener::DescribeBound() const {
  std::string text;
  for (const Socket& socket : sockets_) text += (text.empty() ? "" : ",") + ToText(socket.endpoint);
  return text;
}

bool Listener::IsLoopbackOnly() const {
  return std::ranges::all_of(
      sockets_, [](const Socket& socket) { return IsLoopback(socket.endpoint.address()); });
}

// The kernel assigns the lowest free number, so those from the limit on remain for other uses.
void Listener::Admit(Tcp::socket socket, Tcp protocol) {
  const bool admitted = std::cmp_less(socket.native_handle(), descriptor_limit_);
  TakeBorrowedDescriptor(socket, protocol);
  if (admitted) accepted_(std::move(socket));
}

// It only waits, because a connection on another socket may pause the listener meanwhile.
void Listener::AwaitConnection(Socket& socket) {
  if (paused_ || !socket.acceptor.is_open() || std::exchange(socket.waiting, true)) return;
  socket.acceptor.async_wait(Tcp::acceptor::wait_read, [this, &socket](const error_code& error) {
    if (error != boost::asio::error::operation_aborted) AcceptWaiting(socket);
  });
}

// With one connection per turn of a busy thread, a burst of connections would delay later ones.
void Listener::AcceptWaiting(Socket& socket) {
  constexpr int kMaxBatch = 64;
  error_code error;
  for (int accepted = 0; accepted < kMaxBatch && !paused_ && !error; ++accepted) {
    Tcp::socket connection = socket.acceptor.accept(error);
    if (!error) Admit(std::move(connection), socket.endpoint.protocol());
  }
  if (!socket.acceptor.is_open()) return;
  if (!error || error == boost::asio::error::would_block) {
    socket.waiting = false;
    return AwaitConnection(socket);
  }
  // Out of descriptors or memory: accepting again at once would spin.
  socket.retry.expires_after(kRetryAccept);
  socket.retry.async_wait([this, &socket](const error_code& stopped) {
    if (!stopped) AcceptWaiting(socket);
  });
}

std::string ToText(const Tcp::endpoint& endpoint) {
  return HostPort{endpoint.address().to_string(), endpoint.port()}.ToString();
}

}  // namespace quorate::server
