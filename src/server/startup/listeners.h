// Binds the node's ports.
#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>

#include "base/result.h"
#include "src/server/config/exposure.h"
#include "src/server/config/options.h"
#include "src/server/net/listener.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// Sockets that are bound but do not accept connections yet.
struct Listeners {
  std::unique_ptr<Listener> peer;
  std::unique_ptr<Listener> client;
  std::unique_ptr<Listener> http;
  std::unique_ptr<Listener> etcd;  // null if that port is off
  Exposure exposure;               // follows from the bound addresses and the TLS options
};

// Binds the peer and client ports on `loop_io`, the HTTP port on `http_io` and the etcd port on
// `etcd_io` unless that is null, and logs the addresses. Blocks while host names are resolved.
// Returns the first error of Listener::Bind(), or that of Exposure::Validate().
storage::Result<Listeners> BindListeners(const ServerOptions& options,
                                         boost::asio::io_context& loop_io,
                                         boost::asio::io_context& http_io,
                                         boost::asio::io_context* etcd_io, const Logger& log);

}  // namespace quorate::server
