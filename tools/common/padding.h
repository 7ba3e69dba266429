// Pads the cells of tables whose column widths are counted in bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

namespace quorate::tools {

// Appends spaces up to `width` bytes. A width in std::format counts display columns instead, which
// differs for text that is not ASCII.
inline std::string PadToBytes(std::string text, int width) {
  text.resize(std::max(text.size(), static_cast<std::size_t>(width)), ' ');
  return text;
}

}  // namespace quorate::tools
