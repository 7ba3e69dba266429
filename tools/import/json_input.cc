#include "tools/import/json_input.h"

#include <string_view>
#include <utility>

#include "client/common/utf8.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

// Returns 0 for \u and for an invalid escape.
char JsonEscapeValue(char letter) {
  constexpr std::string_view kLetters = "\"\\/nrtbf";
  constexpr std::string_view kValues = "\"\\/\n\r\t\b\f";
  const std::size_t at = kLetters.find(letter);
  return at == std::string_view::npos ? '\0' : kValues[at];
}

// `text` follows an opening quote. Appends the string's content to `out`, and returns the text
// before the closing quote. Returns an empty text if the string is left to the parser.
std::string_view DecodeSimpleJsonString(std::string_view text, std::string& out) {
  const auto is_special = [](unsigned char byte) {
    return byte == '"' || byte == '\\' || byte < ' ';
  };
  for (std::size_t at = 0;; at += 2) {
    const std::string_view run = PrefixBefore(text.substr(at), is_special);
    out += run;
    at += run.size();
    if (at < text.size() && text[at] == '"') {
      return FindInvalidUtf8(out) == std::string_view::npos ? text.substr(0, at) : "";
    }
    const char value =
        at + 1 < text.size() && text[at] == '\\' ? JsonEscapeValue(text[at + 1]) : '\0';
    if (value == '\0') return {};
    out += value;
  }
}

}  // namespace

void JsonInput::Start(Source& source, bool one_line) {
  source_ = &source;
  one_line_ = one_line;
  escaped_ = false;
  in_string_ = false;
  token_bytes_ = 0;
  hidden_.clear();
}

void JsonInput::DecodeString() {
  decoded_.clear();
  hidden_ = DecodeSimpleJsonString(source_->buffered(), decoded_);
  source_->Skip(hidden_.size());
  token_bytes_ = hidden_.size();
}

std::string JsonInput::recent() const {
  std::string bytes;
  for (std::size_t back = kJsonBeginMarkBytes; back > 0; --back) {
    bytes += recent_[(advanced_ - back) % recent_.size()];
  }
  return bytes;
}

std::string JsonInput::Take(std::string& parsed) {
  return std::move(hidden_.empty() ? parsed : decoded_);
}

std::string JsonInput::RestoreExcerpt(std::string error) const {
  constexpr std::string_view kEmptyString = "last read: '\"\"";
  const std::size_t at = error.find(kEmptyString);
  if (at != std::string::npos) error.insert(at + kEmptyString.size() - 1, hidden_);
  return error;
}

}  // namespace quorate::tools
