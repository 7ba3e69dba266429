#include "tools/export/ambiguity.h"

#include <utility>

#include "tools/import/detection.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

// The import may see only the start of a long line. This size covers the longest escaped key.
constexpr std::size_t kProbedLineBytes = 32 << 10;

bool ImportsAsFirstLine(std::string_view line) {
  if (!DetectEncoding(line) || DescribeUnsupportedFormat(line)) return false;
  const Source::Head head{.text = line.substr(0, kProbedLineBytes),
                          .complete = line.size() <= kProbedLineBytes};
  const auto detected = DetectFormat(head, "-", {.guessed = true});
  if (!detected || detected->format->name != kLinesFormat.name) return false;
  Source source(line);
  RecordSink sink([](const Record&) { return true; });
  kLinesFormat.read(source, sink, {.guessed = true});
  return sink.accepted() == 1;
}

bool HasOnlyBlanks(std::string_view text) {
  return text.find_first_not_of(" \t\n") == std::string_view::npos;
}

void AddEvidence(Base64Evidence& evidence, const std::string& text) {
  const JsonValue value = {JsonValue::Kind::kString, text};
  evidence.Add(&value);
}

}  // namespace

bool LineAmbiguity::Check(std::string_view line) {
  if (std::exchange(first_, false)) {
    after_title_ = HasOnlyBlanks(line.substr(line.find('\t')));
    return !ImportsAsFirstLine(line);
  }
  const bool may_be_header = std::exchange(after_title_, false);
  return HasOnlyBlanks(line) ||
         (may_be_header && AsciiLowerCase(std::string(line)) == "key\tvalue\n");
}

bool EncodingAmbiguity::CheckPlain(const std::string& key, const std::string& value) {
  if (settled_) return false;
  AddEvidence(keys_, key);
  AddEvidence(values_, value);
  const bool ambiguous = keys_.LooksLikeEncodedText() && values_.all_valid();
  settled_ = ambiguous || !keys_.all_valid() || !values_.all_valid();
  return ambiguous;
}

bool EncodingAmbiguity::CheckEncoded(const std::string& value) {
  if (settled_) return false;
  AddEvidence(values_, value);
  settled_ = values_.LooksDecoded() || value.ends_with('=');
  return values_.LooksDecoded();
}

}  // namespace quorate::tools
