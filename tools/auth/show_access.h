// quorate whoami, user list and role list: print users, roles and permissions.
#pragma once

#include <string>
#include <vector>

#include "tools/common/command.h"

namespace quorate::tools {

// "a, b"
std::string JoinNames(const std::vector<std::string>& names);
// "read,write:shop/"
std::string DescribeGrant(const Grant& grant);
// "everything", "nothing", or the role's grants.
std::string DescribePermissions(const Role& role);

ExitCode WhoAmI(const Settings& settings);
ExitCode ListUsers(const Settings& settings);
ExitCode ListRoles(const Settings& settings);

}  // namespace quorate::tools
