#include "src/gateway/access/host_names.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>

#include "client/common/address.h"
#include "src/gateway/message/message.h"

namespace quorate::gateway {
namespace {

constexpr std::size_t kMaxHostNameBytes = 253;

// Strips the port and brackets from "[::1]:7201" or "Node1.example:7201".
std::string HostOf(std::string_view authority) {
  const std::size_t bracket = authority.find(']');
  if (authority.starts_with('[') && bracket != std::string_view::npos) {
    return std::string(authority.substr(1, bracket - 1));
  }
  return NormalizeHostName(authority.substr(0, authority.rfind(':')));
}

bool IsIpAddress(const std::string& host) {
  boost::system::error_code error;
  boost::asio::ip::make_address_v4(host, error);
  if (error) boost::asio::ip::make_address_v6(host, error);
  return !error;
}

// Returns "*.example.com" for "kv.example.com", and `host` itself if it has only one label.
std::string WildcardFor(const std::string& host) {
  const std::size_t dot = host.find('.');
  return dot == 0 || dot == std::string::npos ? host : "*" + host.substr(dot);
}

bool IsHostPattern(std::string_view name) {
  if (name.starts_with("*.")) name.remove_prefix(2);
  const bool has_empty_label = name.empty() || name.starts_with('.') || name.ends_with('.') ||
                               name.find("..") != std::string_view::npos;
  return !has_empty_label && name.size() <= kMaxHostNameBytes &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") ==
             std::string_view::npos;
}

}  // namespace

std::string NormalizeHostName(std::string_view name) {
  if (name.ends_with('.')) name.remove_suffix(1);
  return ToLowerCase(name);
}

bool IsAllowedHost(std::string_view authority, const std::set<std::string>& names,
                   const CertificateNames& certificate_names) {
  if (authority.empty()) return true;  // a browser always sends a name
  const std::string host = HostOf(authority);
  if (IsIpAddress(host) || host == "localhost" || names.contains(host)) return true;
  const std::string wildcard = WildcardFor(host);
  if (names.contains(wildcard) || names.contains("*")) return true;
  if (!certificate_names) return false;
  return std::ranges::any_of(certificate_names(), [&](const std::string& listed) {
    const std::string name = NormalizeHostName(listed);
    return name == host || name == wildcard;
  });
}

Parsed<std::set<std::string>> ParseHostNames(std::string_view text) {
  std::set<std::string> names;
  for (const std::string_view item : SplitList(text)) {
    const std::string name = NormalizeHostName(item);
    if (item != "*" && !IsHostPattern(name) && !IsIpAddress(name)) {
      return std::unexpected(Quoted(item) +
                             " is not a host name. Write it without a scheme or port, such as "
                             "kv.example.com or *.example.com");
    }
    names.insert(name);
  }
  return names;
}

}  // namespace quorate::gateway
