// Preserves links, owners and modes when a new file is renamed over an old one.
#pragma once

#include <string>

#include "client/common/quantity.h"

namespace quorate::tools {

// Returns `path`, or its target if it is a symbolic link. Fails if `path` exists and does not lead
// to a regular file.
Parsed<std::string> FindFileToReplace(const std::string& path);

// Gives `replacement` the owner, group, mode and ACL of `path`, if that exists. Warns on stderr if
// this user cannot set them all. The permissions of one group never pass to another.
void InheritPermissions(const std::string& path, const std::string& replacement);

}  // namespace quorate::tools
