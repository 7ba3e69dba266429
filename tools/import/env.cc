// Reads .env files. They have no standard, so this follows the rules on which Docker Compose and
// most dotenv libraries agree. Variables are not expanded.
#include <algorithm>

#include "client/common/parse.h"
#include "tools/import/format.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

struct EnvValue {
  std::string text{};
  bool has_reference = false;  // a shell would expand a part of it
};

bool IsEnvNameCharacter(char letter) {
  return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
         (letter >= '0' && letter <= '9') || letter == '_' || letter == '.' || letter == '-';
}

bool IsEnvName(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, IsEnvNameCharacter);
}

bool IsBlankOrComment(std::string_view text) {
  return Trimmed(text).empty() || Trimmed(text).starts_with('#');
}

bool StartsWithReference(std::string_view text) {
  return text.starts_with('`') ||
         (text.size() > 1 && text[0] == '$' &&
          (text[1] == '{' || text[1] == '(' || IsEnvNameCharacter(text[1])));
}

std::string_view WithoutExport(std::string_view name) {
  constexpr std::string_view kExport = "export";
  const bool exported = name.starts_with(kExport) && name.find_first_of(" \t") == kExport.size();
  return exported ? Trimmed(name.substr(kExport.size())) : name;
}

// A # starts a comment only after white space.
EnvValue ParseUnquotedValue(std::string_view text) {
  text = Trimmed(text.substr(0, std::min(text.find(" #"), text.find("\t#"))));
  EnvValue value{.text = std::string(text)};
  for (; !text.empty() && !value.has_reference; text.remove_prefix(1)) {
    value.has_reference = StartsWithReference(text);
  }
  return value;
}

// Returns the character for the escape sequence with which `text` starts, or nullopt.
std::optional<char> ParseEnvEscape(std::string_view text, char quote) {
  if (text.size() < 2 || text[0] != '\\') return std::nullopt;
  if (quote == '`') return std::nullopt;
  if (quote == '\'') {
    // The last quote of 'C:\dir\' closes the value, as it does in a shell.
    return text[1] == quote && !IsBlankOrComment(text.substr(2)) ? std::optional(quote)
                                                                 : std::nullopt;
  }
  constexpr std::string_view kEscaped = "nrt\\\"$`";
  constexpr std::string_view kMeant = "\n\r\t\\\"$`";
  const std::size_t at = kEscaped.find(text[1]);
  return at == std::string_view::npos ? std::nullopt : std::optional(kMeant[at]);
}

// Moves `text` to `value` up to the closing quote, or all of it if this line has none.
void TakeQuotedText(std::string_view& text, char quote, EnvValue& value) {
  while (!text.empty() && text[0] != quote) {
    const std::optional<char> escaped = ParseEnvEscape(text, quote);
    value.has_reference = value.has_reference || (quote == '"' && StartsWithReference(text));
    value.text += escaped.value_or(text[0]);
    text.remove_prefix(escaped ? 2 : 1);
  }
}

// `text` follows the = sign. A quoted value may continue on the next lines of `source`.
Parsed<EnvValue> ReadEnvValue(std::string_view text, Source& source) {
  if (Trimmed(text).find_first_of("\"'`") != 0) return ParseUnquotedValue(text);
  const char quote = Trimmed(text)[0];
  text.remove_prefix(text.find(quote) + 1);
  // Backticks are quotes for Node.js, but a command for a shell.
  EnvValue value{.has_reference = quote == '`'};
  std::string line;
  for (TakeQuotedText(text, quote, value); text.empty(); TakeQuotedText(text, quote, value)) {
    if (value.text.size() > RecordSink::kMaxValueBytes || !source.ReadLine(line)) {
      return std::unexpected("a quote is not closed, or its value is larger than 1.5 MiB");
    }
    value.text += '\n';
    text = line;
  }
  if (IsBlankOrComment(text.substr(1))) return value;
  return std::unexpected(
      "unexpected text after a closing quote: check for an unclosed quote, or write a quote inside "
      "the value with a backslash");
}

void ReadEnv(Source& source, RecordSink& sink, const FormatOptions&) {
  std::string line;
  for (std::uint64_t number = source.line(); source.ReadLine(line); number = source.line()) {
    if (IsBlankOrComment(line)) continue;
    const std::size_t equals = line.find('=');
    const std::string name(WithoutExport(Trimmed(std::string_view(line).substr(0, equals))));
    if (IsSectionHeader(line)) {
      return sink.Fail(number, "a .env file has no sections: convert TOML or INI to JSON");
    }
    if (!IsEnvName(name)) {
      return sink.Fail(number,
                       "expected NAME=value, where NAME has only letters, digits, _, . and -. Set "
                       "--format if this is not a .env file");
    }
    if (equals == std::string::npos) {
      sink.SkipInvalid(number, name + " has no value: add = for an empty one");
      continue;
    }
    auto value = ReadEnvValue(std::string_view(line).substr(equals + 1), source);
    if (!value) return sink.Fail(number, value.error());
    if (const std::size_t at = FindInvalidUtf8(value->text); at != std::string::npos) {
      return sink.Fail(number, DescribeInvalidUtf8(static_cast<unsigned char>(value->text[at])));
    }
    if (value->has_reference) {
      sink.CountLoss("had a reference such as ${NAME} or `command`, which is not expanded");
    }
    if (!sink.Add({.key = name, .value = std::move(value->text), .line = number})) return;
  }
}

}  // namespace

const Format kEnvFormat = {
    .name = "env",
    .description = "NAME=value lines of a .env file, without variable expansion",
    .detect = nullptr,
    .read = ReadEnv};

}  // namespace quorate::tools
