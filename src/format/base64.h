// Base64 with the standard alphabet (RFC 4648, section 4).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

std::string EncodeBase64(std::string_view bytes);
// Padding is optional. Returns nullopt for any other text that an encoder would not produce.
std::optional<std::string> DecodeBase64(std::string_view text);

}  // namespace quorate
