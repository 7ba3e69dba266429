#include "src/server/net/listener.h"

#include <utility>

#include "src/server/net/descriptor_shortage.h"

namespace quorate::server {
namespace {

using Tcp = boost::asio::ip::tcp;
constexpr std::chrono::milliseconds kRetryAccept{100};

tl::unexpected<storage::Error> CannotListen(const HostPort& address, const std::string& what,
                                            const boost::system::error_code& error) {
  using storage::ErrorCode;
  std::string why = error.message();
  ErrorCode code = ErrorCode::kInvalid;
  if (error == boost::asio::error::address_in_use) {
    why = "the port is in use by another process; stop it or choose another port";
    code = ErrorCode::kLocked;
  } else if (error == boost::system::errc::address_not_available) {
    why = "the address does not belong to this machine";
    code = ErrorCode::kIo;
  } else if (error.category() == boost::asio::error::get_netdb_category()) {
    why = "the name cannot be resolved: " + why;
    code = ErrorCode::kIo;
  } else if (error == boost::asio::error::access_denied) {
    why = "permission denied. Ports below 1024 require privileges";
  }
  return storage::Fail(code, "cannot listen on " + what + " " + address.ToString() + ": " + why);
}

}  // namespace

storage::Result<std::unique_ptr<Listener>> Listener::Bind(boost::asio::io_context& io,
                                                          const HostPort& address,
                                                          const std::string& what) {
  boost::system::error_code error;
  Tcp::resolver resolver(io);
  const auto found =
      resolver.resolve(address.host, std::to_string(address.port), Tcp::resolver::passive, error);
  if (error || found.empty()) return CannotListen(address, what, error);
  // A name may also have addresses that this machine lacks. Other errors must not be hidden.
  for (const auto& entry : found) {
    const Tcp::endpoint endpoint = entry.endpoint();
    std::unique_ptr<Listener> listener(new Listener(io, endpoint));
    auto& acceptor = listener->acceptor_;
    acceptor.open(endpoint.protocol(), error);
    if (!error) acceptor.set_option(Tcp::acceptor::reuse_address(true), error);
    if (!error) acceptor.bind(endpoint, error);
    if (!error) return listener;
    if (error != boost::system::errc::address_not_available &&
        error != boost::asio::error::address_family_not_supported) {
      break;
    }
  }
  return CannotListen(address, what, error);
}

storage::Status Listener::Start(Accepted accepted) {
  boost::system::error_code error;
  acceptor_.listen(boost::asio::socket_base::max_listen_connections, error);
  if (!error) acceptor_.non_blocking(true, error);
  if (error) {
    return CannotListen({bound_.address().to_string(), bound_.port()}, "address", error);
  }
  accepted_ = std::move(accepted);
  AcceptNext();
  return {};
}

void Listener::Stop() {
  boost::system::error_code ignored;
  acceptor_.close(ignored);
  retry_.cancel();
}

void Listener::Resume() {
  paused_ = false;
  if (acceptor_.is_open()) AcceptNext();
}

// The kernel assigns the lowest free number, so those from the limit on remain for other uses.
void Listener::Admit(Tcp::socket socket) {
  const bool admitted = std::cmp_less(socket.native_handle(), descriptor_limit_);
  TakeBorrowedDescriptor(socket, bound_.protocol());
  if (admitted) accepted_(std::move(socket));
}

// With one connection per turn of a busy thread, a burst of connections would delay later ones.
void Listener::AcceptWaiting() {
  constexpr int kMaxBatch = 64;
  for (int accepted = 1; accepted < kMaxBatch && !paused_; ++accepted) {
    boost::system::error_code error;
    Tcp::socket socket = acceptor_.accept(error);
    if (error) return;
    Admit(std::move(socket));
  }
}

void Listener::AcceptNext() {
  if (paused_) return;
  acceptor_.async_accept([this](const boost::system::error_code& error, Tcp::socket socket) {
    if (!acceptor_.is_open() || error == boost::asio::error::operation_aborted) return;
    if (!error) {
      Admit(std::move(socket));
      AcceptWaiting();
      return AcceptNext();
    }
    // Out of descriptors or memory: accepting again at once would spin.
    retry_.expires_after(kRetryAccept);
    retry_.async_wait([this](const boost::system::error_code& stopped) {
      if (!stopped && acceptor_.is_open()) AcceptNext();
    });
  });
}

std::string ToText(const Tcp::endpoint& endpoint) {
  return HostPort{endpoint.address().to_string(), endpoint.port()}.ToString();
}

}  // namespace quorate::server
