// Opens a connection during startup, when there is no event loop yet.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <string>
#include <utility>

#include "client/common/dialer.h"
#include "client/common/validation.h"

namespace quorate::server {

// Runs `io`, which must have no other work. The error is the reason for the failure.
inline tl::expected<Dialer::Socket, std::string> DialAndWait(boost::asio::io_context& io,
                                                             const HostPort& address,
                                                             std::chrono::milliseconds timeout) {
  Dialer::Socket connected(io);
  std::string failure;
  Dialer dialer(io);
  dialer.Dial({address, timeout}, [&](const std::string& reason, Dialer::Socket socket) {
    failure = reason;
    connected = std::move(socket);
  });
  io.run();
  io.restart();
  if (!failure.empty()) return tl::make_unexpected(failure);
  return connected;
}

}  // namespace quorate::server
