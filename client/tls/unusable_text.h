// Tells the comments in a file of certificates from data that was meant to be used.
#pragma once

#include <cstddef>
#include <string_view>

#include "client/common/validation.h"

namespace quorate::tls {

inline constexpr std::string_view kPemBegin = "-----BEGIN ";
inline constexpr std::string_view kPemEnd = "-----END ";
inline constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

// Accepts any text that contains no encoded object, such as the output of `openssl crl -text`, and
// any line that is commented out. The error names the line, and the command that converts it.
Validation<> ValidateComment(std::string_view text, std::size_t first_line);

}  // namespace quorate::tls
