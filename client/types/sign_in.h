// The form of user names and passwords.
#pragma once

#include <string_view>

namespace quorate::internal {

// False if no user can have this name or this password.
bool IsWellFormed(std::string_view user, std::string_view secret);

}  // namespace quorate::internal
