#include "tools/import/base64_evidence.h"

#include <algorithm>
#include <string>

#include "src/format/base64.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

// Base64 mixes upper and lower case. The exceptions are mostly small numbers, which start with "A",
// and runs of 0xff, which become slashes.
bool LooksLikeWords(std::string_view text) {
  if (text.empty() || text.starts_with('A') || text.find("//") != std::string_view::npos) {
    return false;
  }
  return text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789/", 1) ==
             std::string_view::npos ||
         text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ") == std::string_view::npos;
}

}  // namespace

bool IsReadableText(std::string_view bytes) {
  const auto is_control = [](unsigned char byte) {
    return byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r';
  };
  return FindInvalidUtf8(bytes) == std::string_view::npos &&
         std::ranges::none_of(bytes, is_control);
}

void Base64Evidence::Add(const JsonValue* value) {
  if (value == nullptr || value->kind == JsonValue::Kind::kNull || value->text.empty()) return;
  ++values_;
  const std::string digits = WithoutLineBreaks(value->text);
  const auto bytes = DecodeBase64(digits);
  all_valid_ =
      all_valid_ && bytes && value->kind == JsonValue::Kind::kString && digits.size() % 4 == 0;
  if (!bytes) return;
  has_padding_ = has_padding_ || digits.ends_with('=');
  const bool readable = IsReadableText(*bytes);
  const bool words = LooksLikeWords(digits);
  if (words && !readable) ++words_;
  if (readable && !words) ++encoded_texts_;
}

}  // namespace quorate::tools
