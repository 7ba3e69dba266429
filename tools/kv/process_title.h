// Renames this process.
#pragma once

namespace quorate::tools {

// Replaces the name and the command line that ps and pkill see. This overwrites the strings of
// argv. Without /proc, only the name changes.
void SetProcessTitle(const char* title);

}  // namespace quorate::tools
