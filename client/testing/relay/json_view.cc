#include "client/testing/relay/json_view.h"

#include <algorithm>
#include <charconv>

#include "client/common/parse.h"

namespace quorate::testing::internal {
namespace {

std::uint32_t TakeCodeUnit(std::string_view& text) {
  const std::string_view digits = text.substr(0, 4);
  std::uint32_t unit = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), unit, 16);
  text.remove_prefix(digits.size());
  return unit;
}

// `text` follows a backslash and a "u". Returns UTF-8.
std::string TakeCodePoint(std::string_view& text) {
  std::uint32_t point = TakeCodeUnit(text);
  if ((point & 0xfc00) == 0xd800 && text.starts_with("\\u")) {  // a surrogate pair
    text.remove_prefix(2);
    point = 0x10000 + ((point & 0x3ff) << 10) + (TakeCodeUnit(text) & 0x3ff);
  }
  if (point < 0x80) return {static_cast<char>(point)};
  const int following = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  std::string bytes{static_cast<char>((0xff80U >> following) | (point >> (6 * following)))};
  for (int left = following - 1; left >= 0; --left)
    bytes += static_cast<char>(0x80 | ((point >> (6 * left)) & 0x3f));
  return bytes;
}

}  // namespace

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
    const bool is_escape = rest.size() > 1 && rest.front() == '\\';
    const char c = rest[is_escape ? 1 : 0];
    rest.remove_prefix(is_escape ? 2 : 1);
    if (is_escape && c == 'u') {
      bytes += TakeCodePoint(rest);
    } else {
      bytes +=
          is_escape && kLetters.find(c) != std::string_view::npos ? kControls[kLetters.find(c)] : c;
    }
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
