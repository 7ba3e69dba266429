#include "src/server/tracing/collector_url.h"

#include <algorithm>

namespace quorate::server {
namespace {

constexpr std::string_view kHttp = "http://";
constexpr std::string_view kDefaultTracesPath = "/v1/traces";

bool IsPath(std::string_view path) {
  return std::ranges::all_of(path, [](char c) { return c > ' ' && c < 0x7f && c != '#'; });
}

std::string WithDefaultPort(std::string_view authority) {
  const bool has_port = authority.find(':') != std::string_view::npos && !authority.ends_with(']');
  return std::string(authority) + (has_port ? "" : ":80");
}

}  // namespace

Parsed<CollectorUrl> ParseCollectorUrl(std::string_view text) {
  const auto fail = [text](const std::string& reason) {
    return std::unexpected(Quoted(text) + " " + reason);
  };
  if (text.starts_with("https://")) {
    return fail(
        "uses HTTPS, which is not supported: run a local collector at http://127.0.0.1:4318 that "
        "forwards the traces");
  }
  if (!text.starts_with(kHttp))
    return fail("is not a URL of the form http://HOST[:PORT], such as http://127.0.0.1:4318");
  const std::string_view rest = text.substr(kHttp.size());
  const std::size_t slash = std::min(rest.find('/'), rest.size());
  const Parsed<HostPort> address = ParseHostPort(WithDefaultPort(rest.substr(0, slash)));
  if (rest.find_first_of("?#") < slash) return fail("needs a path before ? or #");
  if (!address) return std::unexpected(address.error());
  const std::string_view path = rest.substr(slash);
  if (!IsPath(path)) return fail("has an invalid URL path");
  return CollectorUrl{*address, std::string(path.size() > 1 ? path : kDefaultTracesPath)};
}

}  // namespace quorate::server
