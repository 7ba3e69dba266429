// The URL under which a member names its HTTP port or its etcd port.
#pragma once

#include <string>
#include <string_view>

#include "client/common/address.h"

namespace quorate::server {

struct PortUrl {
  std::string scheme;  // "http", "https", or empty if the text had none
  HostPort address;

  std::string ToString() const {
    return (scheme.empty() ? "" : scheme + "://") + address.ToString();
  }
};

// Parses "[SCHEME://]HOST:PORT".
inline Parsed<PortUrl> ParsePortUrl(std::string_view text) {
  constexpr std::string_view kSeparator = "://";
  std::string scheme;
  if (const std::size_t end = text.find(kSeparator); end != std::string_view::npos) {
    scheme = text.substr(0, end);
    if (scheme != "http" && scheme != "https") {
      return std::unexpected(Quoted(text) + " has an unknown scheme: use http:// or https://");
    }
    text.remove_prefix(end + kSeparator.size());
  }
  return ParseHostPort(text).transform(
      [&](const HostPort& address) { return PortUrl{scheme, address}; });
}

// Returns an empty string unless `text` is a URL with a scheme.
inline std::string CompleteUrlOrEmpty(std::string_view text) {
  const Parsed<PortUrl> url = ParsePortUrl(text);
  return url && !url->scheme.empty() ? url->ToString() : "";
}

}  // namespace quorate::server
