// The paths of the JSON API and their gRPC methods.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "src/etcd_api/rpc/method_traits.h"

namespace quorate::etcd_api::json {

struct Route {
  std::string_view path;  // after the version
  std::string_view method;
  // The names of the messages, without "Request" and "Response". It is empty for a method that the
  // port does not serve, whose body is not read.
  std::string_view messages{};
  bool long_running = TraitsOfMethod(method).long_running();
  Streaming streaming = TraitsOfMethod(method).streaming;
};

std::span<const Route> Routes();

// Returns the rest of a path that begins with /v3/, /v3beta/ or /v3alpha/.
std::optional<std::string_view> WithoutVersion(std::string_view path);
// Takes a whole path. Returns null if it has no route.
const Route* FindRoute(std::string_view path);

}  // namespace quorate::etcd_api::json
