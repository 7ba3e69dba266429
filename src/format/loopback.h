// Recognizes an address of this machine's loopback interface.
#pragma once

#include <boost/asio/ip/address.hpp>

#include "client/common/address.h"

namespace quorate {

// An IPv6 socket shows an IPv4 address in the mapped form, such as ::ffff:127.0.0.1.
inline bool IsLoopback(const boost::asio::ip::address& address) {
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address.is_loopback();
  return make_address_v4(boost::asio::ip::v4_mapped, address.to_v6()).is_loopback();
}

// It resolves no name, so "localhost" is the only one that counts.
inline bool IsLoopback(const HostPort& address) {
  boost::system::error_code not_numeric;
  const auto parsed = boost::asio::ip::make_address(address.host, not_numeric);
  return not_numeric ? address.host == "localhost" : IsLoopback(parsed);
}

}  // namespace quorate
