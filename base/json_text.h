// The only way in which programs write a value of the JSON library as text.
#pragma once

#include <string>

namespace quorate {

// Returns `json` on one line, or with `indent` spaces for each level. Invalid UTF-8 becomes U+FFFD,
// where the library's default is to throw. Bytes that must be preserved belong in base64.
template <typename JsonValue>
std::string JsonText(const JsonValue& json, int indent = -1, bool only_ascii = false) {
  return json.dump(indent, ' ', only_ascii, JsonValue::error_handler_t::replace);
}

}  // namespace quorate
