// How the HTTP and etcd ports log a failed login.
#pragma once

#include <boost/asio/ip/address.hpp>
#include <functional>
#include <string_view>

namespace quorate::gateway {

// Each thread of a port has its own. `reason` must not contain the password.
using LoginLog = std::function<void(const boost::asio::ip::address& from, std::string_view reason)>;

}  // namespace quorate::gateway
