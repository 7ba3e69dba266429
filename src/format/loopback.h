// Recognizes an address of this machine's loopback interface by its text.
#pragma once

#include <boost/asio/ip/address.hpp>

#include "client/common/address.h"

namespace quorate {

// It resolves no name, so "localhost" is the only one that counts.
inline bool IsLoopback(const HostPort& address) {
  boost::system::error_code not_numeric;
  const auto parsed = boost::asio::ip::make_address(address.host, not_numeric);
  return not_numeric ? address.host == "localhost" : parsed.is_loopback();
}

}  // namespace quorate
