// Blocks one kind of call on one kind of file, for as long as the harness orders it.
// jepsen/nemesis/hangs.py is the other end, and has the same layout and numbers.
#pragma once

#include <cstdint>
#include <string>

namespace quorate::hook {

enum class FileCall : std::uint8_t { kOpen = 1, kRead, kWrite, kSync, kRename, kUnlink };

// The absolute path of an open file, or an empty string.
std::string PathOf(int file);

// Returns once no order covers this call on the open file.
void HangIfOrdered(FileCall call, int file);

}  // namespace quorate::hook
