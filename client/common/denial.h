// The message of a DENIED error begins with one of these phrases if the caller is not
// authenticated. The gateways of releases before 0.7.0 search for them, and those releases send no
// cause, so the phrases cannot change. A user name cannot imitate them, because it has no spaces.
#pragma once

#include <string_view>

namespace quorate {

inline constexpr std::string_view kAuthenticationRequiredText = "authentication required";
inline constexpr std::string_view kAuthenticationFailedText = "authentication failed";

}  // namespace quorate
