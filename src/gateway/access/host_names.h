// Matches the Host header against the names of a node. This defends against DNS rebinding: a page
// that points its own name at a node appears to have the same origin, but its requests still carry
// that name.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/parse.h"

namespace quorate::gateway {

// Returns the DNS names in the node's current certificate.
using CertificateNames = std::function<std::vector<std::string>()>;

// Returns the name in lower case, without the dot that may end a fully qualified name.
std::string NormalizeHostName(std::string_view name);

// `authority` is the value of a Host header. IP addresses and localhost always pass. As in a
// certificate, the name "*.example.com" stands for one label under example.com. In `names`, which
// are normalized, "*" allows every host. `certificate_names` may be null.
bool IsAllowedHost(std::string_view authority, const std::set<std::string>& names,
                   const CertificateNames& certificate_names);

// Parses "kv.example.com, *.kv.example.com" into normalized names.
Parsed<std::set<std::string>> ParseHostNames(std::string_view text);

}  // namespace quorate::gateway
