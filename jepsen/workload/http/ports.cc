#include "jepsen/workload/http/ports.h"

#include <utility>

#include "client/types/errors.h"

namespace quorate::workload::http {

using boost::asio::awaitable;

HostPort Ports::RouteTo(Port port) const {
  const HostPort& address = settings_.http_ports.at(port.node);
  const std::vector<Routes>& regions = settings_.regions;
  if (regions.empty()) return address;
  const Routes& routes = regions[static_cast<std::size_t>(port.worker) % regions.size()];
  const auto route = routes.find(address.ToString());
  return route == routes.end() ? address : ParseHostPort(route->second).value();
}

std::shared_ptr<Connection> Ports::TakeIdle(const std::string& route) {
  for (auto& idle = idle_[route]; !idle.empty();) {
    std::shared_ptr<Connection> connection = std::move(idle.back());
    idle.pop_back();
    if (connection->IsReusable()) return connection;
  }
  return nullptr;
}

awaitable<std::shared_ptr<Connection>> Ports::Connect(Port port,
                                                      std::chrono::milliseconds timeout) {
  auto connection = std::make_shared<Connection>(io_);
  const HostPort address = settings_.http_ports.at(port.node);
  const HostPort route = RouteTo(port);
  connection->SetDeadline(timeout);
  const bool opened = co_await connection->Open(address, route, tls_);
  if (!opened) co_return nullptr;
  connection->ClearDeadline();
  co_return connection;
}

awaitable<Result<Reply>> Ports::Exchange(Port port, Request request,
                                         std::chrono::milliseconds timeout) {
  const std::string route = RouteTo(port).ToString();
  std::shared_ptr<Connection> connection = TakeIdle(route);
  if (!connection) connection = co_await Connect(port, timeout);
  if (!connection) {
    co_return std::unexpected(internal::MakeError(
        ErrorCode::kCannotConnect, ErrorClass::kNotExecuted, "cannot connect to the HTTP port"));
  }
  connection->SetDeadline(timeout);
  Reply reply;
  bool complete = co_await connection->Send(request);
  if (complete) complete = co_await connection->ReadHead(reply);
  if (complete) complete = co_await connection->ReadBody(reply);
  if (!complete) {
    idle_.erase(route);  // After a power loss, the others are dead too.
    co_return std::unexpected(internal::MakeError(
        connection->timed_out() ? ErrorCode::kDeadline : ErrorCode::kConnectionLost,
        request.method == "GET" ? ErrorClass::kNotExecuted : ErrorClass::kUnknown,
        "the HTTP port sent no complete reply"));
  }
  connection->ClearDeadline();
  idle_[route].push_back(std::move(connection));
  co_return reply;
}

}  // namespace quorate::workload::http
