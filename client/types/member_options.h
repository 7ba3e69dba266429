// The options of a MemberClient, which are not part of the public API.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "quorate/options.h"

namespace quorate {

// Only a node's own HTTP and etcd ports set the further fields. A plain Client ignores them.
struct MemberOptions : Options {
  MemberOptions() = default;
  explicit MemberOptions(Options options) : Options(std::move(options)) {}

  // Returns the host:port that replaces the address which this member advertises, or an empty
  // string. The ports reach the other members at their peer addresses. It is called on the client's
  // loop, even after the client was closed, and must not block or throw.
  std::function<std::string(std::uint64_t member)> member_address;
  // While access control is off, the nodes deny the callers that have no certificate.
  bool relies_on_access_control = false;
  // In place of the password of Options::sign_in: the user's entry in Access::token_keys.
  std::string token_key;
};

}  // namespace quorate
