// The calls on regular files, with the delays and faults of this machine's disk.
#pragma once

#include <string_view>

namespace quorate::whole {

bool ReadFails(int fd);
// Writes at the file's position. Returns a negative error number on failure.
long WriteFile(int fd, std::string_view bytes);

}  // namespace quorate::whole
