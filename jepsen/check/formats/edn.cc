#include "jepsen/check/formats/edn.h"

#include <array>
#include <boost/locale/utf.hpp>
#include <charconv>
#include <iterator>
#include <optional>
#include <utility>

namespace quorate::check {
namespace {

bool IsSpace(int byte) {
  return byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r' || byte == '\f' || byte == ',';
}

bool IsDelimiter(int byte) {
  return byte < 0 || IsSpace(byte) || byte == '(' || byte == ')' || byte == '[' || byte == ']' ||
         byte == '{' || byte == '}' || byte == '"' || byte == ';';
}

constexpr std::size_t kUnicodeEscapeBytes = 6;

// Parses the \uHHHH that `text` starts with.
std::optional<char16_t> ParseCodeUnit(std::string_view text) {
  if (text.size() < kUnicodeEscapeBytes || !text.starts_with("\\u")) return std::nullopt;
  const char* const end = text.data() + kUnicodeEscapeBytes;
  std::uint16_t unit = 0;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

// Moves the escape or the surrogate pair at the start of `stream` to `text`, as UTF-8. Java's
// strings may hold lone surrogates. Each is encoded like a character, so it equals only itself.
bool TakeUnicodeEscape(ByteStream& stream, std::string& text) {
  namespace utf = boost::locale::utf;
  const std::string_view ahead = stream.Ahead(2 * kUnicodeEscapeBytes);
  const auto first = ParseCodeUnit(ahead);
  if (!first) return false;
  const std::array<char16_t, 2> units = {
      *first, ParseCodeUnit(ahead.substr(kUnicodeEscapeBytes)).value_or(0)};
  const char16_t* next = units.data();
  utf::code_point point = utf::utf_traits<char16_t>::decode(next, next + units.size());
  if (point == utf::illegal) point = *first;
  utf::utf_traits<char>::encode(point, std::back_inserter(text));
  const std::size_t taken = point == *first ? kUnicodeEscapeBytes : 2 * kUnicodeEscapeBytes;
  for (std::size_t i = 0; i < taken; ++i) stream.Get();
  return true;
}

}  // namespace

const Edn* Edn::Find(std::string_view keyword) const {
  if (kind != Kind::kMap) return nullptr;
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    if (items[i].Is(keyword)) return &items[i + 1];
  }
  return nullptr;
}

bool EdnReader::Fail(std::string message) {
  if (error_.empty()) error_ = std::move(message);
  return false;
}

int EdnReader::PeekDatum() {
  return Space(0) ? stream_.Peek() : -1;
}

bool EdnReader::Next(Edn& datum) {
  const int next = PeekDatum();
  if (next < 0 || next == ')' || next == ']' || next == '}') return false;
  return Datum(datum, 0);
}

bool EdnReader::Close(char bracket) {
  if (PeekDatum() != bracket) return false;
  stream_.Get();
  return true;
}

bool EdnReader::Space(int depth) {
  for (;;) {
    const int byte = stream_.Peek();
    if (IsSpace(byte)) {
      stream_.Get();
    } else if (byte == ';') {
      while (stream_.Peek() >= 0 && stream_.Peek() != '\n') stream_.Get();
    } else if (byte == '#' && stream_.Ahead(2) == "#_") {
      stream_.Get();
      stream_.Get();
      Edn discarded;
      if (!Datum(discarded, depth + 1)) return false;
    } else {
      return error_.empty();
    }
  }
}

bool EdnReader::Datum(Edn& datum, int depth) {
  if (depth > kMaxDepth) return Fail("nesting is deeper than 64 levels");
  if (!Space(depth)) return false;
  datum = {};
  const int byte = stream_.Peek();
  switch (byte) {
    case -1:
      return Fail("the file is truncated: expected a value");
    case '(':
      return Collection(datum, ')', depth);
    case '[':
      return Collection(datum, ']', depth);
    case '{':
      if (!Collection(datum, '}', depth)) return false;
      datum.kind = Edn::Kind::kMap;
      return datum.items.size() % 2 == 0 || Fail("a map has a key without a value");
    case '"':
      return Text(datum);
    case '\\':
      return Character(datum);
    case '#':
      return Dispatch(datum, depth);
    case ')':
    case ']':
    case '}':
      return Fail("expected a value, found a closing bracket");
    default:
      return Word(datum);
  }
}

bool EdnReader::Collection(Edn& datum, char close, int depth) {
  const std::uint64_t line = stream_.line_number();
  const auto open = static_cast<char>(stream_.Get());
  datum.kind = Edn::Kind::kVector;
  for (;;) {
    if (!Space(depth)) return false;
    const int byte = stream_.Peek();
    if (byte < 0) {
      std::string message = "the file is truncated: the bracket ";
      message += open;
      return Fail(message + " on line " + std::to_string(line) + " is not closed");
    }
    if (byte == close) {
      stream_.Get();
      return true;
    }
    if (!Datum(datum.items.emplace_back(), depth + 1)) return false;
    const bool is_key = syntax_ == Syntax::kJson && close == '}' && datum.items.size() % 2 == 1;
    if (is_key && !Key(datum.items.back(), depth)) return false;
  }
}

// Of JSON, with the colon that follows.
bool EdnReader::Key(Edn& key, int depth) {
  if (key.kind != Edn::Kind::kText) return Fail("expected a string as key");
  key.kind = Edn::Kind::kKeyword;
  if (!Space(depth)) return false;
  return stream_.Get() == ':' || Fail("expected ':' after a key");
}

bool EdnReader::Text(Edn& datum) {
  const std::uint64_t line = stream_.line_number();
  stream_.Get();
  datum.kind = Edn::Kind::kText;
  for (;;) {
    if (datum.text.size() > kMaxTextBytes) return Fail("a string is longer than 16 MiB");
    if (stream_.Peek() == '\\' && TakeUnicodeEscape(stream_, datum.text)) continue;
    const int byte = stream_.Get();
    if (byte < 0) {
      return Fail("the file is truncated: the string on line " + std::to_string(line) +
                  " is not closed");
    }
    if (byte == '"') return true;
    if (byte == '\\') {
      if (!Escape(datum.text)) return false;
    } else {
      datum.text += static_cast<char>(byte);
    }
  }
}

bool EdnReader::Escape(std::string& text) {
  const int byte = stream_.Get();
  switch (byte) {
    case 'n':
      text += '\n';
      return true;
    case 't':
      text += '\t';
      return true;
    case 'r':
      text += '\r';
      return true;
    case 'b':
      text += '\b';
      return true;
    case 'f':
      text += '\f';
      return true;
    case '"':
    case '\\':
    case '/':
    case '\'':
      text += static_cast<char>(byte);
      return true;
    case 'u':
      return Fail("expected four hexadecimal digits after \\u");
    default:
      return Fail("a string has an unknown escape");
  }
}

bool EdnReader::Character(Edn& datum) {
  datum.kind = Edn::Kind::kText;
  if (TakeUnicodeEscape(stream_, datum.text)) return true;
  stream_.Get();
  if (stream_.Peek() < 0) return Fail("the file is truncated inside a character");
  datum.text += static_cast<char>(stream_.Get());
  datum.text += Token();
  if (datum.text == "newline") datum.text = "\n";
  if (datum.text == "space") datum.text = " ";
  if (datum.text == "tab") datum.text = "\t";
  if (datum.text == "return") datum.text = "\r";
  return true;
}

bool EdnReader::Dispatch(Edn& datum, int depth) {
  stream_.Get();
  datum.is_set = stream_.Peek() == '{';
  if (datum.is_set) return Collection(datum, '}', depth);
  if (stream_.Peek() == '#') {  // ##Inf, ##NaN
    stream_.Get();
    datum.kind = Edn::Kind::kSymbol;
    datum.text = Token();
    return true;
  }
  const std::string tag = Token();
  if (tag.empty()) return Fail("'#' without a tag");
  if (!Datum(datum, depth + 1)) return false;
  if (tag == "jepsen.independent/tuple") datum.is_tuple = datum.items.size() == 2;
  return true;
}

std::string EdnReader::Token() {
  std::string token;
  while (!IsDelimiter(stream_.Peek()) && token.size() < kMaxTextBytes) {
    token += static_cast<char>(stream_.Get());
  }
  return token;
}

bool EdnReader::Word(Edn& datum) {
  std::string word = Token();
  if (word.empty()) return Fail("expected a value");
  if (word == (syntax_ == Syntax::kJson ? "null" : "nil")) return true;
  if (word.front() == ':') {
    if (word.size() == 1) return Fail("':' without a name");
    datum.kind = Edn::Kind::kKeyword;
    datum.text = word.substr(1);
    return true;
  }
  const char* start = word.data() + (word.front() == '+' ? 1 : 0);
  const char* end = word.data() + word.size();
  if (end - start > 1 && end[-1] == 'N') --end;
  const auto [stop, error] = std::from_chars(start, end, datum.integer);
  if (error == std::errc() && stop == end) {
    datum.kind = Edn::Kind::kInteger;
    return true;
  }
  if (error == std::errc::result_out_of_range) datum.integer = 0;
  datum.kind = Edn::Kind::kSymbol;
  datum.text = std::move(word);
  return true;
}

}  // namespace quorate::check
