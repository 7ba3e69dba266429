// Reads Java .properties files by the rules of java.util.Properties.load(). An entry that is not
// valid UTF-8 is read as ISO-8859-1.
#include <algorithm>

#include "client/common/unicode_escape.h"
#include "tools/import/format.h"

namespace quorate::tools {
namespace {

constexpr std::string_view kPropertyBlanks = " \t\f";

std::string_view SkipPropertyBlanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(kPropertyBlanks), text.size()));
}

// Reads a line without its indentation. Unlike in Source::ReadLine(), a lone \r also ends it.
std::string ReadPropertyLine(Source& source) {
  std::string line;
  int byte = source.Get();
  for (; byte >= 0 && byte != '\n' && byte != '\r'; byte = source.Get()) {
    if (line.size() <= Source::kMaxLineBytes) line += static_cast<char>(byte);
  }
  if (byte == '\r' && source.Peek() == '\n') source.Get();
  return std::string(SkipPropertyBlanks(line));
}

// Joins continued lines. Returns "" for a comment or a blank line, and nullopt if it is too long.
std::optional<std::string> ReadPropertyEntry(Source& source) {
  std::string entry;
  for (;;) {
    const std::string line = ReadPropertyLine(source);
    if (entry.empty() && line.find_first_of("#!") == 0) return "";
    entry += line;
    if (entry.size() > Source::kMaxLineBytes) return std::nullopt;
    const std::size_t backslashes = line.size() - (line.find_last_not_of('\\') + 1);
    if (backslashes % 2 == 0) return entry;
    entry.pop_back();
  }
}

std::string Latin1ToUtf8(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) AppendUtf8(text, static_cast<unsigned char>(byte));
  return text;
}

std::optional<std::string> UnescapeProperty(std::string_view text) {
  constexpr std::string_view kEscaped = "tnrf";
  constexpr std::string_view kMeant = "\t\n\r\f";
  std::string out;
  while (!text.empty()) {
    if (text.starts_with("\\u")) {
      if (!TakeUnicodeEscape(text, out)) return std::nullopt;
    } else if (text.size() > 1 && text[0] == '\\') {
      const std::size_t at = kEscaped.find(text[1]);
      out += at == std::string_view::npos ? text[1] : kMeant[at];
      text.remove_prefix(2);
    } else {
      out += text[0];
      text.remove_prefix(1);
    }
  }
  return out;
}

// The key ends at the first unescaped =, : or blank.
std::pair<std::string_view, std::string_view> SplitProperty(std::string_view entry) {
  constexpr std::string_view kKeyEnds = "=: \t\f";
  std::size_t end = 0;
  while (end < entry.size() && kKeyEnds.find(entry[end]) == std::string_view::npos) {
    end += entry[end] == '\\' ? 2 : 1;
  }
  std::string_view value = SkipPropertyBlanks(entry.substr(std::min(end, entry.size())));
  if (value.find_first_of("=:") == 0) value = SkipPropertyBlanks(value.substr(1));
  return {entry.substr(0, end), value};
}

void ReadProperties(Source& source, RecordSink& sink, const FormatOptions&) {
  while (source.Peek() >= 0) {
    const std::uint64_t line = source.line();
    auto entry = ReadPropertyEntry(source);
    if (!entry) return sink.Fail(line, "a property is larger than 8 MiB");
    if (entry->empty()) continue;
    if (FindInvalidUtf8(*entry) != std::string::npos) {
      sink.CountLoss("had text that is not UTF-8, which was converted from ISO-8859-1");
      entry = Latin1ToUtf8(*entry);
    }
    const auto [escaped_key, escaped_value] = SplitProperty(*entry);
    auto key = UnescapeProperty(escaped_key);
    auto value = UnescapeProperty(escaped_value);
    if (!key || !value) {
      sink.SkipInvalid(line,
                       "\\u needs four hexadecimal digits, and a surrogate needs its pair. Write "
                       "\\\\ for a literal backslash");
    } else if (!sink.Add({.key = *std::move(key), .value = *std::move(value), .line = line})) {
      return;
    }
  }
}

}  // namespace

const Format kPropertiesFormat = {.name = "properties",
                                  .description = "a Java .properties file in UTF-8 or ISO-8859-1",
                                  .detect = nullptr,
                                  .read = ReadProperties};

}  // namespace quorate::tools
