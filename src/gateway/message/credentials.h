// The identity of a port's caller, with its proof.
#pragma once

#include <string>

namespace quorate::gateway {

struct Credentials {
  std::string user{};       // empty: the caller acts as this node
  std::string secret{};     // a password, which the nodes check
  std::string token_key{};  // the key of a token that the etcd port has verified
};

}  // namespace quorate::gateway
