// Parsing and formatting of host:port addresses and of lists of them. Nothing here resolves names
// (see dns_lookup.h). All functions are thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/common/parse.h"
#include "client/common/portability.h"
#include "client/common/validation.h"

namespace quorate {

struct HostPort {
  std::string host;  // A name, an IPv4 address, or an IPv6 address without brackets.
  std::uint16_t port = 0;

  // Cluster ids are hashes of this text, so its format must not change.
  std::string ToString() const {
    const bool v6 = host.find(':') != std::string::npos;
    return (v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
  }
  friend bool operator==(const HostPort&, const HostPort&) = default;
};

// The two parts of an address before validation. They point into the input.
struct HostPortText {
  std::string_view host;  // Without brackets.
  std::string_view port;
  bool bracketed = false;
};

// Splits an address at its last colon. Returns nullopt if there is no colon. Most callers want
// ParseHostPort().
inline std::optional<HostPortText> SplitHostPort(std::string_view address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string_view host = address.substr(0, colon);
  const bool bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  return HostPortText{.host = bracketed ? host.substr(1, host.size() - 2) : host,
                      .port = address.substr(colon + 1),
                      .bracketed = bracketed};
}

namespace address_internal {

// Resolvers read "010" as octal eight, but a user who writes it means ten.
inline bool HasOctal(std::string_view host) {
  for (std::size_t begin = 0; begin < host.size();) {
    const std::size_t end = std::min(host.find('.', begin), host.size());
    const std::string_view number = host.substr(begin, end - begin);
    if (number.starts_with('0') && number.find_first_not_of('0') < number.size() - 1) return true;
    begin = end + 1;
  }
  return false;
}

inline Validation<const char*> ValidateHost(const std::string& host, bool bracketed) {
  constexpr std::size_t kMaxHostBytes = 255;
  const auto reject = [](const char* reason) { return std::unexpected<const char*>(reason); };
  if (!bracketed && host.find(':') != std::string::npos) {
    const bool several = host.find_first_of("; \t\n|/") != std::string::npos;
    return reject(several ? "separate multiple addresses with commas"
                          : "an IPv6 address needs brackets, as in [::1]:7001");
  }
  if (host.empty()) return reject("the host is missing (example: 127.0.0.1:7001)");
  if (host.size() > kMaxHostBytes) return reject("the host is longer than 255 bytes");
  if (host.find_first_of(" \t\r\n\f\v,;=/@[]'\"") != std::string::npos) {
    return reject("the host contains an invalid character");
  }
  const bool numeric = host.find_first_not_of("0123456789.") == std::string::npos;
  if (numeric && (!portability::IsIpv4Address(host.c_str()) || HasOctal(host))) {
    return reject("the host is not a valid IPv4 address, such as 10.0.0.1");
  }
  return {};
}

}  // namespace address_internal

// Parses "host:port" or "[IPv6]:port", with a port from 1 to 65535. Surrounding white space is
// ignored.
inline Parsed<HostPort> ParseHostPort(std::string_view text) {
  const auto reject = [text](const std::string& reason) {
    return std::unexpected(Quoted(text) + " is not host:port: " + reason);
  };
  const std::string_view address = Trimmed(text);
  // Users often paste a URL from a browser.
  if (const std::size_t scheme = address.find("://"); scheme != std::string_view::npos) {
    const std::string_view rest = address.substr(scheme + 3);
    return std::unexpected(Quoted(address) + " is not host:port: remove " +
                           std::string(address.substr(0, scheme + 3)) + " and any path, as in " +
                           std::string(rest.substr(0, rest.find('/'))));
  }
  const std::optional<HostPortText> parts = SplitHostPort(address);
  if (!parts) return reject("the port is missing (example: 127.0.0.1:7001)");
  std::string host(parts->host);
  if (const auto valid = address_internal::ValidateHost(host, parts->bracketed); !valid) {
    return reject(valid.error());
  }
  const std::uint16_t port = ParseNumber<std::uint16_t>(parts->port).value_or(0);
  if (port == 0) return reject("the port must be a number from 1 to 65535");
  return HostPort{std::move(host), port};
}

// Splits a comma-separated list. Items are trimmed, and empty items are dropped.
inline std::vector<std::string_view> SplitList(std::string_view text) {
  std::vector<std::string_view> items;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    const std::string_view item = Trimmed(text.substr(begin, end - begin));
    if (!item.empty()) items.push_back(item);
    begin = end + 1;
  }
  return items;
}

// Parses "host:port, host:port".
inline Parsed<std::vector<HostPort>> ParseHostPorts(std::string_view text) {
  std::vector<HostPort> addresses;
  for (const std::string_view item : SplitList(text)) {
    Parsed<HostPort> address = ParseHostPort(item);
    if (!address) return std::unexpected(std::move(address.error()));
    addresses.push_back(*std::move(address));
  }
  return addresses;
}

// The addresses of a cluster's members, by node id.
using Members = std::map<std::uint64_t, HostPort>;

// Parses "1=host:port, 2=host:port". Ids must be unique and at least 1.
inline Parsed<Members> ParseMembers(std::string_view text) {
  Members members;
  for (const std::string_view item : SplitList(text)) {
    const std::size_t equals = std::min(item.find('='), item.size());
    const auto id = ParseNumber<std::uint64_t>(Trimmed(item.substr(0, equals))).value_or(0);
    if (equals == item.size() || id == 0) {
      return std::unexpected(Quoted(item) +
                             " is not ID=HOST:PORT with an id of 1 or more, such as "
                             "1=10.0.0.1:7101");
    }
    Parsed<HostPort> address = ParseHostPort(item.substr(equals + 1));
    if (!address) return std::unexpected(std::move(address.error()));
    if (!members.emplace(id, *std::move(address)).second) {
      return std::unexpected("id " + std::to_string(id) + " appears twice");
    }
  }
  return members;
}

inline std::string FormatMembers(const Members& members) {
  std::string text;
  for (const auto& [id, address] : members) {
    text += (text.empty() ? "" : ",") + std::to_string(id) + "=" + address.ToString();
  }
  return text;
}

}  // namespace quorate
