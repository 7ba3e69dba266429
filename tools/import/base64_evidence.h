// Estimates whether a JSON member holds base64 or plain text. One value cannot show that, because
// words such as "prod" and "/app/env" are valid base64 by chance.
#pragma once

#include <cstdint>
#include <string_view>

#include "tools/import/json_stream_reader.h"

namespace quorate::tools {

// Whether the bytes are UTF-8 without control characters other than white space.
bool IsReadableText(std::string_view bytes);

// Collects the values of one member in many objects.
class Base64Evidence {
 public:
  // Ignores a missing, null or empty value.
  void Add(const JsonValue* value);

  // Most values look like words, and decoding would turn them into binary data.
  bool LooksDecoded() const { return !has_padding_ && words_ > 0 && 2 * words_ >= values_; }
  // All values are base64, and most of them decode to text.
  bool LooksLikeEncodedText() const { return all_valid_ && 2 * encoded_texts_ > values_; }
  bool all_valid() const { return all_valid_; }

 private:
  std::int64_t values_ = 0;
  std::int64_t words_ = 0;
  std::int64_t encoded_texts_ = 0;
  bool has_padding_ = false;
  bool all_valid_ = true;
};

}  // namespace quorate::tools
