// The settings in which the ports that use HttpServer differ.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/tls/stream.h"
#include "src/gateway/message/message.h"
#include "src/http_api/api.h"
#include "src/server/http/http_limits.h"
#include "src/server/http/port_connection.h"
#include "src/server/net/transport_security.h"

namespace quorate::server {

// The defaults are those of the HTTP port.
struct HttpProfile {
  // `input` has already been read from the stream, and starts with the HTTP/2 preface.
  using Http2Factory = std::function<std::shared_ptr<PortConnection>(
      std::size_t thread, PortConnection::Port& port, tls::Stream stream, std::string input)>;

  const char* thread_name = "http";
  TransportSecurity::Port port = TransportSecurity::Port::kHttp;
  // If set, this is the only limit on the number of HTTP/1.1 requests. Otherwise the limits follow
  // from HttpLoad::max_streams and kHttpMaxRequests.
  std::optional<std::size_t> max_connections{};
  std::uint64_t max_body_bytes = kHttpMaxBodyBytes;
  std::size_t connection_bytes = kHttpConnectionBytes;  // with the costliest version of HTTP
  // Suspends kHttpIdleTimeout between requests, while connections and memory are plentiful.
  bool keeps_idle_connections = false;
  // Selects the requests that may use the memory reserve.
  bool (*is_urgent)(const HttpRequest&) = HttpApi::IsUrgent;

  // If set, it selects the requests whose reply may begin late and stay open indefinitely. They are
  // abandoned when the client closes its side. Otherwise the port has the event streams of /v1/.
  bool (*is_long_running)(const HttpRequest&) = nullptr;
  // If set, it selects the long-running requests that their handler ends when the port stops.
  bool (*ends_at_shutdown)(const HttpRequest&) = nullptr;
  // If set, the port also accepts HTTP/2.
  Http2Factory http2{};
};

}  // namespace quorate::server
