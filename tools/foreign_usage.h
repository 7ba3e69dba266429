// Advice for users who type the commands and flags of etcdctl, redis-cli or consul.
#pragma once

#include <string_view>

namespace quorate::tools {

// An Advisor (src/flags/usage_errors.h).
std::string_view AdviseOnForeignUsage(std::string_view command, std::string_view word);

}  // namespace quorate::tools
