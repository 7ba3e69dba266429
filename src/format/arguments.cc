#include "src/format/arguments.h"

#include <charconv>
#include <cstdint>
#include <utility>

#include "src/format/escape.h"
#include "src/format/input_limits.h"

namespace quorate {

using std::chrono::milliseconds;

Parsed<milliseconds> ParseTtl(const std::string& text) {
  if (text == "forever") return milliseconds(0);
  return ParseDuration(text, milliseconds(1), std::chrono::hours(24 * 365 * 10))
      .transform([](auto time) { return std::chrono::ceil<milliseconds>(time); });
}

Parsed<milliseconds> ParseLeaseTtl(const std::string& text) {
  return ParseDuration(text, input_limits::kMinLeaseTtl, input_limits::kMaxLeaseTtl)
      .transform([](auto time) { return std::chrono::ceil<milliseconds>(time); });
}

Parsed<std::uint64_t> ParseLeaseId(std::string_view text) {
  std::string_view digits = Trimmed(text);
  const bool hexadecimal = digits.starts_with("0x");
  if (hexadecimal) digits.remove_prefix(2);
  std::uint64_t id = 0;
  const char* const last = digits.data() + digits.size();
  const auto [end, error] = std::from_chars(digits.data(), last, id, hexadecimal ? 16 : 10);
  if (error == std::errc() && end == last && id != 0) return id;
  return std::unexpected(Quoted(text) +
                         " is not a lease id: expected a positive 64-bit number, in decimal "
                         "or in hexadecimal after 0x");
}

Parsed<std::uint64_t> ParseLeaseIdOrZero(std::string_view text) {
  return text == "0" ? 0 : ParseLeaseId(text);
}

Range MakeKeyRange(const std::string& prefix, const std::string& from, const std::string& to) {
  Range range = Range::Prefix(prefix);
  if (from > range.first) range.first = from;
  if (!to.empty() && (range.last.empty() || to < range.last)) range.last = to;
  return range;
}

Range RangeBounds::range() const {
  return MakeKeyRange(prefix.value_or(""), from.value_or(""), to.value_or(""));
}

std::optional<std::string> DescribeDeleteRisk(const RangeBounds& bounds, std::string_view dashes) {
  std::string cause;
  for (const auto& [name, bound] :
       {std::pair("prefix", bounds.prefix), {"from", bounds.from}, {"to", bounds.to}}) {
    if (bound && bound->empty()) cause = " (" + std::string(dashes) + name + " is empty)";
  }
  if (const Range range = bounds.range(); range.last.empty()) {
    const std::string start = range.first.empty() ? "" : " from " + Escape(range.first);
    return "this would delete every key" + start + " to the end of the key space" + cause;
  }
  if (cause.empty()) return std::nullopt;
  return "this may delete more keys than intended" + cause;
}

Parsed<Token> ParseWatchFrom(std::string_view text) {
  const std::string whole(text);
  if (const auto index = ParseInteger<std::uint64_t>(whole)) return Token{.index = *index};
  const Result<Token> token = ParseToken(text);
  if (token) return *token;
  return std::unexpected(Quoted(whole) + " is neither an index nor a token");
}

Parsed<std::uint64_t> ParseRevision(std::string_view text) {
  const Parsed<Token> token = ParseWatchFrom(text);
  if (!token) return std::unexpected(token.error());
  if (token->index == 0) return std::unexpected(std::string("revisions start at 1"));
  return token->index;
}

Parsed<Relation> ParseRelation(std::string_view text) {
  if (text == "=") return Relation::kEqual;
  if (text == "!=") return Relation::kNotEqual;
  if (text == "<") return Relation::kLess;
  if (text == "<=") return Relation::kLessOrEqual;
  if (text == ">") return Relation::kGreater;
  if (text == ">=") return Relation::kGreaterOrEqual;
  return std::unexpected(Quoted(text) + " is not one of =, !=, <, <=, >, >=");
}

}  // namespace quorate
