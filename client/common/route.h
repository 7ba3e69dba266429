// Parsing of routes, which replace a node's advertised address with the one to connect to.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "client/common/address.h"

namespace quorate {

struct AddressRoute {
  HostPort from;
  HostPort to;

  std::string ToString() const { return from.ToString() + "=" + to.ToString(); }
};

// Parses "host:port=host:port".
inline Parsed<AddressRoute> ParseRoute(std::string_view text) {
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos) {
    return std::unexpected(Quoted(text) + " is not a route: write HOST:PORT=HOST:PORT");
  }
  const Parsed<HostPort> from = ParseHostPort(text.substr(0, equals));
  if (!from) return std::unexpected(from.error());
  const Parsed<HostPort> to = ParseHostPort(text.substr(equals + 1));
  if (!to) return std::unexpected(to.error());
  return AddressRoute{*from, *to};
}

// Parses comma-separated routes into the form of Options::routes.
inline Parsed<std::map<std::string, std::string>> ParseRouteList(std::string_view text) {
  std::map<std::string, std::string> routes;
  for (const std::string_view item : SplitList(text)) {
    const Parsed<AddressRoute> route = ParseRoute(item);
    if (!route) return std::unexpected(route.error());
    routes[route->from.ToString()] = route->to.ToString();
  }
  return routes;
}

}  // namespace quorate
