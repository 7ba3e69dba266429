#include "tools/export/spreadsheet.h"

#include <algorithm>
#include <array>

#include "client/common/parse.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

constexpr std::string_view kCellBreaks = ";\t\r\n";
// Excel saves a longer integer with an exponent.
constexpr std::size_t kMaxPlainDigits = 11;
// No name of a month, a currency or a truth value is this long.
constexpr std::size_t kLongCellWordBytes = 24;

// Returns the size of the ASCII or full-width digit with which the text starts, or 0.
std::size_t LeadingDigitBytes(std::string_view text) {
  if (text[0] >= '0' && text[0] <= '9') return 1;
  const std::string_view wide = text.substr(0, 3);
  return wide >= "\uff10" && wide <= "\uff19" ? wide.size() : 0;
}

bool IsBeyondAscii(char byte) {
  return static_cast<unsigned char>(byte) >= 0x80;
}

// Returns the letters with which the text starts, in lower case.
std::string LeadingCellWord(std::string_view text) {
  std::string word = AsciiLowerCase(std::string(text.substr(0, kLongCellWordBytes)));
  const auto is_letter = [](char byte) {
    return (byte >= 'a' && byte <= 'z') || IsBeyondAscii(byte);
  };
  word.erase(std::ranges::find_if_not(word, is_letter), word.end());
  return word;
}

bool IsMonthOrWeekday(std::string_view word) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"january", "february", "march", "april", "may", "june", "july", "august", "september",
       "october", "november", "december", "monday", "tuesday", "wednesday", "thursday", "friday",
       "saturday", "sunday"});
  return word.size() >= 3 &&
         std::ranges::any_of(kNames, [&](std::string_view name) { return name.starts_with(word); });
}

// Besides names, these are signs such as that of the euro, and the letters in 1e5 and in times.
bool IsWordOfNumber(std::string_view word, bool after_digit) {
  const std::size_t max_sign_bytes = after_digit ? 6 : 3;
  if (word.size() <= max_sign_bytes && std::ranges::all_of(word, IsBeyondAscii)) return true;
  if (after_digit && IsOneOf(word, {"e", "t", "z", "a", "p", "am", "pm"})) return true;
  return IsMonthOrWeekday(word) || IsOneOf(word, {"chf", "eur", "gbp", "kr", "usd"});
}

bool ResemblesNumberOrDate(std::string_view text) {
  constexpr std::string_view kPunctuation = " .,:/+-%$()'";
  constexpr std::string_view kWordBreaks = " .-";
  // After a leading number, any one word may be a month or a currency in another language.
  bool may_have_any_word = LeadingDigitBytes(text) > 0;
  bool has_digit = false;
  for (std::size_t at = 0; at < text.size();) {
    if (const std::size_t digit = LeadingDigitBytes(text.substr(at)); digit > 0) {
      has_digit = true;
      at += digit;
    } else if (kPunctuation.contains(text[at])) {
      ++at;
    } else {
      const std::string word = LeadingCellWord(text.substr(at));
      if (word.empty() || word.size() == kLongCellWordBytes) return false;
      if (!IsWordOfNumber(word, has_digit)) {
        if (!may_have_any_word || !kWordBreaks.contains(text[at - 1])) return false;
        may_have_any_word = false;
      }
      at += word.size();
    }
  }
  return has_digit;
}

// A spreadsheet saves these in capitals.
bool IsSpreadsheetConstant(std::string_view text) {
  return text.size() < kLongCellWordBytes &&
         IsOneOf(AsciiLowerCase(std::string(text)),
                 {"true", "false", "wahr", "falsch", "vrai", "faux", "verdadero", "verdadeiro",
                  "vero", "falso", "waar", "onwaar", "#n/a"});
}

}  // namespace

// A spreadsheet may remove spaces and quotes before it looks for a formula, and some accept the
// full-width forms of the characters.
bool StartsFormula(std::string_view cell) {
  constexpr std::array<std::string_view, 8> kStarts = {"=",      "+",      "-",      "@",
                                                       "\uff1d", "\uff0b", "\uff0d", "\uff20"};
  cell = Trimmed(cell);
  while (cell.starts_with('"')) cell = Trimmed(cell.substr(1));
  return std::ranges::any_of(kStarts, [&](auto start) { return cell.starts_with(start); });
}

std::size_t FindAnyOf(std::string_view text, std::string_view characters) {
  std::array<bool, 256> wanted{};
  for (const char c : characters) wanted[static_cast<unsigned char>(c)] = true;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (wanted[static_cast<unsigned char>(text[at])]) return at;
  }
  return std::string_view::npos;
}

std::string EscapeFormulas(std::string_view text) {
  std::string out;
  const std::size_t first = text.find_first_not_of(' ');
  if (first != std::string_view::npos && (text[first] == '\t' || text[first] == '\r')) out += '\'';
  while (!text.empty()) {
    const std::size_t end = std::min(FindAnyOf(text, kCellBreaks), text.size() - 1) + 1;
    if (StartsFormula(text.substr(0, end))) out += '\'';
    out += text.substr(0, end);
    text.remove_prefix(end);
  }
  return out;
}

bool IsPlainInteger(std::string_view text) {
  const std::string_view digits = text.substr(text.starts_with('-') ? 1 : 0);
  return !digits.empty() && digits.size() <= kMaxPlainDigits && (digits[0] != '0' || text == "0") &&
         digits.find_first_not_of("0123456789") == std::string_view::npos;
}

bool MayBeRetyped(std::string_view cell) {
  if (IsPlainInteger(cell)) return false;
  cell = Trimmed(cell);
  if (cell.empty() || cell.starts_with('\'')) return false;
  return IsSpreadsheetConstant(cell) || ResemblesNumberOrDate(cell);
}

}  // namespace quorate::tools
