// The routes of /v1/. openapi.json documents the same routes, and a unit test compares the two.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "src/gateway/message/load.h"
#include "src/http_api/exchange.h"

namespace quorate::http_api {

struct Route {
  std::string_view method;
  std::string_view path;  // a final {key} or {id} matches the rest of the path
  std::vector<std::string_view> parameters;
  RouteHandler handler;
  bool takes_json = false;

  // Whether the handler evaluates Exchange::preconditions. Only a single key has an ETag.
  bool has_etag() const { return path == "/v1/keys/{key}"; }
};

const std::vector<Route>& Routes();

// Checks the request's content type and conditional headers, and calls the route's handler.
void Serve(const Route& route, Exchange& exchange);

}  // namespace quorate::http_api
