// The nodes' HTTP ports, and the idle connections to them, which all workers of a run share.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/workload/http/connection.h"
#include "jepsen/workload/settings.h"
#include "quorate/result.h"

namespace quorate::workload::http {

// One node's port, as one worker reaches it.
struct Port {
  std::uint64_t node = 0;
  int worker = 0;  // Its number selects the region or site.
};

class Ports {
 public:
  Ports(boost::asio::io_context& io, const Settings& settings)
      : io_(io), settings_(settings), tls_(settings.tls) {}

  // Returns a new connection without a deadline, or null.
  boost::asio::awaitable<std::shared_ptr<Connection>> Connect(Port port,
                                                              std::chrono::milliseconds timeout);
  // Sends the request once. A reply with any status is a success.
  boost::asio::awaitable<Result<Reply>> Exchange(Port port, Request request,
                                                 std::chrono::milliseconds timeout);

 private:
  HostPort RouteTo(Port port) const;
  std::shared_ptr<Connection> TakeIdle(const std::string& route);

  boost::asio::io_context& io_;
  const Settings& settings_;
  const internal::TlsDialer tls_;
  std::map<std::string, std::vector<std::shared_ptr<Connection>>> idle_;  // by route
};

}  // namespace quorate::workload::http
