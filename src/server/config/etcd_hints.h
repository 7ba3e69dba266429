// Names the equivalents of etcd's flags and environment variables, which quorated does not read.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace quorate::server {

// `word` is a flag in lower case with one or two dashes. Empty unless it is one of etcd's.
std::string_view EtcdFlagHint(std::string_view word);

// Returns a warning for each variable that configures an etcd server. `environment` is a
// null-terminated array of NAME=VALUE strings. Other ETCD_ variables, such as those that Kubernetes
// generates for a service, cause none.
std::vector<std::string> EtcdVariableHints(const char* const* environment);

}  // namespace quorate::server
