#include "client/testing/relay/json_view.h"

#include <algorithm>

#include "client/common/parse.h"
#include "client/common/unicode_escape.h"

namespace quorate::testing::internal {

JsonView::JsonView(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kSpace), text.size()));
  text_ = text.substr(0, text.find_last_not_of(kSpace) + 1);
}

std::string JsonView::Text() const {
  constexpr std::string_view kLetters = "bfnrt";
  constexpr std::string_view kControls = "\b\f\n\r\t";
  if (!text_.starts_with('"')) return std::string(text_);
  std::string bytes;
  for (std::string_view rest = text_.substr(1, text_.size() - 2); !rest.empty();) {
    if (TakeUnicodeEscape(rest, bytes)) continue;
    const bool is_escape = rest.size() > 1 && rest.front() == '\\';
    const char c = rest[is_escape ? 1 : 0];
    rest.remove_prefix(is_escape ? 2 : 1);
    bytes +=
        is_escape && kLetters.find(c) != std::string_view::npos ? kControls[kLetters.find(c)] : c;
  }
  return bytes;
}

std::uint64_t JsonView::Number() const {
  return ParseNumber<std::uint64_t>(Text()).value_or(0);
}

std::vector<JsonView> JsonView::Parts() const {
  std::vector<JsonView> parts;
  std::size_t depth = IsObject() || IsArray() ? 1 : 0;
  bool is_in_string = false;
  for (std::size_t at = 1, start = 1; at < text_.size() && depth > 0; ++at) {
    const char c = text_[at];
    if (c == '\\') ++at;
    if (c == '"') is_in_string = !is_in_string;
    if (is_in_string) continue;
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
    if (depth == 0 || (depth == 1 && (c == ',' || c == ':'))) {
      const JsonView part(text_.substr(start, at - start));
      if (!part.text_.empty()) parts.push_back(part);
      start = at + 1;
    }
  }
  return parts;
}

std::vector<std::pair<std::string, JsonView>> JsonView::Members() const {
  const std::vector<JsonView> parts = IsObject() ? Parts() : std::vector<JsonView>();
  std::vector<std::pair<std::string, JsonView>> members;
  for (std::size_t at = 0; at + 1 < parts.size(); at += 2)
    members.emplace_back(parts[at].Text(), parts[at + 1]);
  return members;
}

JsonView JsonView::operator[](std::string_view name) const {
  for (const auto& member : Members()) {
    if (member.first == name) return member.second;
  }
  return JsonView();
}

}  // namespace quorate::testing::internal
