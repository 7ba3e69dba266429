#include "src/flags/configuration.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "client/common/hex.h"
#include "client/common/unicode_escape.h"
#include "src/flags/text_file.h"

namespace quorate {
namespace {

constexpr std::string_view kEscapes = "\"\\nrt";
constexpr std::string_view kEscaped = "\"\\\n\r\t";

std::unexpected<std::string> SyntaxError(std::string message) {
  return std::unexpected(std::move(message));
}

// `text` starts with a backslash. An unknown escape is kept literally.
void ConsumeEscape(std::string_view& text, std::string& out) {
  if (TakeUnicodeEscape(text, out)) return;
  text.remove_prefix(1);
  const char kind = text.empty() ? '\0' : text.front();
  if (const std::size_t known = kEscapes.find(kind); known != std::string_view::npos) {
    out += kEscaped[known];
    return text.remove_prefix(1);
  }
  if (const auto byte = kind == 'x' ? ParseHexPrefix<std::uint8_t>(text.substr(1)) : std::nullopt) {
    out += static_cast<char>(*byte);
    return text.remove_prefix(3);
  }
  out += '\\';
}

// Consumes a quoted value. `text` starts with the opening quote. Returns nullopt if the closing
// quote is missing.
std::optional<std::string> ConsumeQuoted(std::string_view& text) {
  const char quote = text.front();
  std::string value;
  text.remove_prefix(1);
  while (!text.empty()) {
    const char c = text.front();
    if (c == '\\' && quote == '"') {
      ConsumeEscape(text, value);
      continue;
    }
    text.remove_prefix(1);
    if (c == quote) return value;
    value += c;
  }
  return std::nullopt;
}

bool IsQuote(char c) {
  return c == '"' || c == '\'';
}

// Whether the line ends or a comment starts here.
bool AtEndOfValue(std::string_view rest) {
  return rest.empty() || rest.front() == '#';
}

// Removes a trailing comment. A # inside quotes does not start one.
std::string_view WithoutComment(std::string_view text) {
  char quote = '\0';
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (quote == '"' && text[i] == '\\') {
      ++i;
    } else if (quote != '\0') {
      if (text[i] == quote) quote = '\0';
    } else if (IsQuote(text[i])) {
      quote = text[i];
    } else if (text[i] == '#') {
      return Trimmed(text.substr(0, i));
    }
  }
  return Trimmed(text);
}

// Returns the text up to a comment. Quotes have no special meaning here.
std::string_view UnquotedValue(std::string_view text) {
  for (std::size_t at = text.find('#'); at != std::string_view::npos; at = text.find('#', at + 1)) {
    if (at == 0 || text[at - 1] == ' ' || text[at - 1] == '\t') return Trimmed(text.substr(0, at));
  }
  return text;
}

// Parses comma-separated items, each of which may be quoted, and joins them with commas.
Parsed<std::string> JoinItems(std::string_view text) {
  std::string all;
  while (!AtEndOfValue(text)) {
    std::string item;
    if (IsQuote(text.front())) {
      std::optional<std::string> quoted = ConsumeQuoted(text);
      if (!quoted) return SyntaxError("the closing quote is missing");
      item = *std::move(quoted);
      text = Trimmed(text);
      if (!AtEndOfValue(text) && text.front() != ',') {
        return SyntaxError("unexpected text after the closing quote: " + Quoted(text));
      }
    } else {
      const std::size_t end = std::min(text.find(','), text.size());
      item = Trimmed(text.substr(0, end));
      text.remove_prefix(end);
    }
    if (!item.empty()) all += (all.empty() ? "" : ",") + item;
    if (!text.empty() && text.front() == ',') text = Trimmed(text.substr(1));
  }
  return all;
}

class ConfigurationParser {
 public:
  explicit ConfigurationParser(std::string_view text) : remaining_(text) {}

  Parsed<std::vector<Setting>> Parse() {
    while (!remaining_.empty()) {
      const std::string_view line = NextLine();
      const std::size_t number = line_number_;
      if (line.empty() || line.front() == '#' || line.front() == ';') continue;
      const Parsed<void> parsed = line.front() == '[' ? ParseSection(line) : ParseSetting(line);
      if (!parsed) return SyntaxError(std::to_string(number) + ": " + parsed.error());
    }
    return std::move(settings_);
  }

 private:
  std::string_view NextLine() {
    ++line_number_;
    const std::size_t end = std::min(remaining_.find('\n'), remaining_.size());
    const std::string_view line = Trimmed(remaining_.substr(0, end));
    remaining_.remove_prefix(std::min(end + 1, remaining_.size()));
    return line;
  }

  Parsed<void> ParseSection(std::string_view line) {
    line = WithoutComment(line);
    while (line.size() > 1 && line.front() == '[' && line.back() == ']') {
      line = Trimmed(line.substr(1, line.size() - 2));
    }
    if (line.empty() || line.find_first_of("[]") != std::string_view::npos) {
      return SyntaxError("expected a section name in brackets, such as [get]");
    }
    section_ = NormalizeKey(line);
    if (section_ == "default") section_.clear();
    return {};
  }

  Parsed<void> ParseSetting(std::string_view line) {
    const std::size_t equals = line.find('=');
    const bool key_only = equals == std::string_view::npos;
    Setting setting{.key = NormalizeKey(key_only ? UnquotedValue(line) : line.substr(0, equals)),
                    .line = line_number_};
    if (setting.key.empty()) return SyntaxError("the setting name before = is missing");
    if (!section_.empty()) setting.key.insert(0, section_ + ".");
    if (!key_only) {
      Parsed<std::string> value = ParseValue(Trimmed(line.substr(equals + 1)));
      if (!value) return SyntaxError(setting.key + ": " + value.error());
      // Invalid UTF-8 is harmless in a comment, and intended if it comes from an escape.
      const std::size_t invalid = FindInvalidUtf8(line);
      if (invalid != std::string_view::npos && FindInvalidUtf8(*value) != std::string_view::npos) {
        return SyntaxError(setting.key + ": " +
                           DescribeInvalidUtf8(static_cast<unsigned char>(line[invalid])));
      }
      setting.value = *std::move(value);
    }
    settings_.push_back(std::move(setting));
    return {};
  }

  // Converts data_dir, "data-dir" and --data-dir to data-dir.
  static std::string NormalizeKey(std::string_view text) {
    text = Trimmed(text);
    if (text.size() > 1 && IsQuote(text.front()) && text.back() == text.front()) {
      text = text.substr(1, text.size() - 2);
    }
    std::string name(text.substr(std::min(text.find_first_not_of('-'), text.size())));
    for (char& c : name) {
      if (c == '_') c = '-';
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return name;
  }

  Parsed<std::string> ParseValue(std::string_view text) {
    for (const std::string_view quote : {"\u201c", "\u201d", "\u201e", "\u2018", "\u2019"}) {
      if (text.starts_with(quote))
        return SyntaxError("typographic quotes are not supported: use \"\"");
    }
    if (AtEndOfValue(text)) return std::string();
    if (IsQuote(text.front())) return JoinItems(text);
    const std::string_view list = WithoutComment(text);
    const bool continues = list == "[" || (list.front() == '[' && list.back() == ',');
    if (continues) return ParseMultilineList(std::string(list));
    // "[::1]:7001" is not a list.
    if (list.front() != '[' || list.back() != ']') return std::string(UnquotedValue(text));
    return JoinItems(Trimmed(list.substr(1, list.size() - 2)));
  }

  // Reads lines until the list is closed. `list` is the part on the first line.
  Parsed<std::string> ParseMultilineList(std::string list) {
    while (!remaining_.empty() && !list.ends_with(']')) {
      if (!list.ends_with(',')) list += ',';  // A line break also separates items.
      list += WithoutComment(NextLine());
    }
    if (!list.ends_with(']')) return SyntaxError("the list that starts here has no closing ]");
    return JoinItems(Trimmed(std::string_view(list).substr(1, list.size() - 2)));
  }

  std::string_view remaining_;
  std::size_t line_number_ = 0;
  std::string section_;
  std::vector<Setting> settings_;
};

// The Levenshtein distance.
std::size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 0; i < a.size(); ++i) {
    std::size_t diagonal = std::exchange(row[0], i + 1);
    for (std::size_t j = 0; j < b.size(); ++j) {
      const std::size_t changed = diagonal + (a[i] == b[j] ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({changed, row[j] + 1, row[j + 1] + 1});
    }
  }
  return row.back();
}

}  // namespace

Parsed<std::vector<Setting>> ParseConfiguration(std::string_view text) {
  return ConfigurationParser(text).Parse();
}

std::string FormatSetting(const std::string& key, std::string_view value) {
  if (value == "true" || value == "false" || ParseNumber<std::uint64_t>(value)) {
    return key + "=" + std::string(value) + "\n";
  }
  std::string line = key + "=\"";
  while (!value.empty()) {
    const auto c = static_cast<unsigned char>(value.front());
    const std::size_t escape = kEscaped.find(value.front());
    const std::size_t length = Utf8SequenceLength(value);
    if (escape != std::string_view::npos) {
      line += {'\\', kEscapes[escape]};
    } else if (length == 0 || c < ' ' || c == 0x7f) {
      line += "\\x" + FormatHex(c, 2);
    } else {
      line += value.substr(0, length);
    }
    value.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return line + "\"\n";
}

std::string_view ClosestMatch(std::string_view word, const std::vector<std::string>& known) {
  std::string_view closest;
  std::size_t best_distance = 2 + word.size() / 6;
  for (const std::string& candidate : known) {
    const std::size_t distance = EditDistance(word, candidate);
    if (distance < best_distance) {
      best_distance = distance;
      closest = candidate;
    }
  }
  return closest;
}

}  // namespace quorate
