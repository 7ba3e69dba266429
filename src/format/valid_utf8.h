// Prepares text for a `string` field of Protobuf, whose receiver rejects the whole message if the
// field is not UTF-8. Paths and clients' names may have any bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "client/common/utf8.h"

namespace quorate {

// Replaces each invalid byte with U+FFFD.
inline std::string ToValidUtf8(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t valid_bytes = std::min(FindInvalidUtf8(text), text.size());
    out += text.substr(0, valid_bytes);
    text.remove_prefix(valid_bytes);
    if (text.empty()) break;
    out += "\xEF\xBF\xBD";
    text.remove_prefix(1);
  }
  return out;
}

}  // namespace quorate
