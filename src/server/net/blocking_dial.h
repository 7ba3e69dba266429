// Resolves names and opens connections during startup, when there is no event loop yet.
#pragma once

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/common/dialer.h"
#include "client/common/validation.h"

namespace quorate::server {

// Returns the numeric addresses of a host in a fixed order, for callers that must ask each of them.
// If the lookup fails, it returns `address` itself, so that dialling it reports the reason.
inline std::vector<HostPort> LookUpAndWait(const HostPort& address,
                                           std::chrono::milliseconds timeout) {
  boost::system::error_code not_numeric;
  boost::asio::ip::make_address(address.host, not_numeric);
  if (!not_numeric) return {address};
  boost::asio::io_context io;
  auto pending = boost::asio::make_work_guard(io);
  std::vector<HostPort> addresses;
  const auto lookup = std::make_shared<DnsLookup>(io.get_executor());
  lookup->Start(address, [&](boost::system::error_code, DnsLookup::Endpoints found) {
    std::sort(found.begin(), found.end());
    found.erase(std::unique(found.begin(), found.end()), found.end());
    for (const auto& each : found) addresses.push_back({each.address().to_string(), each.port()});
    pending.reset();
  });
  io.run_for(timeout);
  lookup->Cancel();
  if (addresses.empty()) addresses.push_back(address);
  return addresses;
}

// Runs `io`, which must have no other work. The error is the reason for the failure.
inline std::expected<Dialer::Socket, std::string> DialAndWait(boost::asio::io_context& io,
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
  if (!failure.empty()) return std::unexpected(failure);
  return connected;
}

}  // namespace quorate::server
