// The message of a DENIED error begins with one of these phrases if the caller is not
// authenticated.
#pragma once

#include <string_view>

namespace quorate::server {

inline constexpr std::string_view kAuthenticationRequiredText = "authentication required";
inline constexpr std::string_view kAuthenticationFailedText = "authentication failed";

}  // namespace quorate::server
