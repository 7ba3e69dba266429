#include "src/server/startup/listeners.h"

#include <format>
#include <string>
#include <utility>

#include "src/format/loopback.h"

namespace quorate::server {
namespace {

// Debian's /etc/hosts maps a machine's own name to 127.0.1.1. Other machines cannot reach a socket
// bound there, and without this warning each side would log only that the other does not respond.
void WarnIfNameIsLoopback(const HostPort& address, const std::string& flag,
                          const Listener& listener, const Logger& log) {
  if (IsLoopback(address) || !listener.IsLoopbackOnly()) return;
  std::string instead = std::format("{} [::]:{}", flag, address.port);
  if (flag == "--client-addr") instead += " --advertise-client-addr " + address.ToString();
  log.Warn(
      "address is unreachable from other machines: its host name resolves to a loopback address "
      "here",
      {{"flag", flag},
       {"address", address.ToString()},
       {"bound", listener.DescribeBound()},
       {"way_out", "unless a proxy on this machine forwards to it, listen with " + instead +
                       ", or correct the name in /etc/hosts"}});
}

const Listener& ListenerOf(const Listeners& listeners, Exposure::Port port) {
  if (port == Exposure::Port::kPeers) return *listeners.peer;
  if (port == Exposure::Port::kClients) return *listeners.client;
  return port == Exposure::Port::kHttp ? *listeners.http : *listeners.etcd;
}

}  // namespace

storage::Result<Listeners> BindListeners(const ServerOptions& options,
                                         boost::asio::io_context& loop_io,
                                         boost::asio::io_context& http_io,
                                         boost::asio::io_context* etcd_io, const Logger& log) {
  const auto bind = [&log](boost::asio::io_context& io, const HostPort& address, const char* flag,
                           std::unique_ptr<Listener>& out) -> storage::Status {
    auto bound = Listener::Bind(io, address, flag);
    if (!bound) return storage::Forward(bound);
    out = std::move(*bound);
    WarnIfNameIsLoopback(address, flag, *out, log);
    return {};
  };
  Listeners listeners;
  auto status = bind(loop_io, options.peer_address, "--peer-addr", listeners.peer);
  if (status) status = bind(loop_io, options.client_address, "--client-addr", listeners.client);
  if (status) status = bind(http_io, options.http_address, "--http-addr", listeners.http);
  if (status && etcd_io != nullptr) {
    status = bind(*etcd_io, options.etcd.address, "--etcd-addr", listeners.etcd);
  }
  if (!status) return storage::Forward(status);
  listeners.client->SetDescriptorLimit(options.client_descriptors);
  listeners.http->SetDescriptorLimit(options.http_descriptors);
  if (listeners.etcd) listeners.etcd->SetDescriptorLimit(options.client_descriptors);
  listeners.exposure = Exposure(options, [&](Exposure::Port port, const HostPort& /*address*/) {
    return !ListenerOf(listeners, port).IsLoopbackOnly();
  });
  if (const auto valid = listeners.exposure.Validate(); !valid) {
    return storage::Fail(storage::ErrorCode::kInvalid, valid.error());
  }
  log.Info("listening", {{"peers", listeners.peer->DescribeBound()},
                         {"clients", listeners.client->DescribeBound()},
                         {"http", listeners.http->DescribeBound()}});
  return listeners;
}

}  // namespace quorate::server
