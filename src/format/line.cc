#include "src/format/line.h"

#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/json_text.h"
#include "src/format/escape.h"

namespace quorate {
namespace {

constexpr std::size_t kTypicalLineBytes = 256;

void AppendNumber(std::string& text, std::uint64_t number) {
  std::array<char, 32> digits{};
  text.append(digits.data(), std::to_chars(digits.begin(), digits.end(), number).ptr);
}

}  // namespace

JsonLine::JsonLine() {
  text_.reserve(kTypicalLineBytes);
  text_.push_back('{');
}

JsonLine::JsonLine(std::string lines) : text_(std::move(lines)) {
  text_.push_back('{');
}

JsonLine::Value JsonLine::operator[](std::string_view name) {
  if (text_.back() != '{') text_.push_back(',');
  text_.push_back('"');
  text_.append(name).push_back('"');
  text_.push_back(':');
  return Value(*this);
}

std::string JsonLine::Finish() && {
  return std::move(text_.append("}\n"));
}

// Common values have a fast path. The JSON library formats the rest.
void JsonLine::Append(const Json& value) {
  const bool natural =
      value.is_number_unsigned() || (value.is_number_integer() && value.get<std::int64_t>() >= 0);
  if (natural) return AppendNumber(text_, value.get<std::uint64_t>());
  if (value.is_null()) {
    text_.append("null");
  } else if (value.is_number_float() && value == 0.0 && !std::signbit(value.get<double>())) {
    text_.append("0.0");
  } else {
    text_.append(JsonText(value));
  }
}

void JsonLine::AppendText(std::string_view text) {
  text_.push_back('"');
  if (AppendJsonEscaped(text_, text)) return text_.push_back('"');
  text_.pop_back();
  Append(Json(text));
}

}  // namespace quorate
