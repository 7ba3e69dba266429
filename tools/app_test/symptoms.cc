#include "tools/app_test/symptoms.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <span>
#include <sstream>
#include <string_view>
#include <vector>

namespace quorate::tools::app_test {
namespace {

// A test framework ends with the same summary for every failure, so lines with these words count as
// well as the last line.
constexpr std::array<std::string_view, 8> kFailureWords = {"fail",  "error",  "assert", "exception",
                                                           "panic", "expect", " want",  " bug "};
// One broken connection has many descriptions, which depend on timing.
constexpr std::array<std::string_view, 7> kConnectionWords = {
    "connect", "econn", "unavailable", "broken pipe", " eof", "socket", "empty reply"};

bool HasAnyOf(const std::string& line, std::span<const std::string_view> words) {
  return std::ranges::any_of(
      words, [&line](std::string_view word) { return line.find(word) != std::string::npos; });
}

// Returns the words in lower case and between spaces. Numbers, IDs, keys and paths are omitted.
std::string StableWords(const std::string& line) {
  std::string words = " ";
  std::string word;
  for (const char c : line + ' ') {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0 || byte > '\x7f' || c == '/' || c == '-') {
      word += static_cast<char>(std::tolower(byte));
      continue;
    }
    if (!word.empty() && word.find_first_of("0123456789/") == std::string::npos)
      words += word + ' ';
    word.clear();
  }
  return words;
}

std::vector<std::string> StableLines(const ProgramEnd& end) {
  std::vector<std::string> lines;
  std::istringstream output(end.output);
  for (std::string line; std::getline(output, line);) {
    if (std::string words = StableWords(line); words != " ") lines.push_back(std::move(words));
  }
  return lines;
}

}  // namespace

void Symptoms::LearnHarmless(const ProgramEnd& end) {
  for (std::string& line : StableLines(end)) harmless_lines_.insert(std::move(line));
}

Symptom Symptoms::Of(const ProgramEnd& end) const {
  Symptom symptom{.kind = end.kind, .code = end.code};
  if (end.kind == ProgramEnd::Kind::kHung) return symptom;  // It may be stopped at any line.
  std::vector<std::string> lines = StableLines(end);
  std::erase_if(lines, [this](const std::string& line) { return harmless_lines_.contains(line); });
  for (const std::string& line : lines) {
    if (HasAnyOf(line, kConnectionWords)) continue;
    if (line == lines.back() || HasAnyOf(line, kFailureWords)) symptom.lines.insert(line);
  }
  return symptom;
}

bool Symptoms::MentionsConnectionError(const ProgramEnd& end) const {
  return std::ranges::any_of(StableLines(end), [this](const std::string& line) {
    return !harmless_lines_.contains(line) && HasAnyOf(line, kConnectionWords);
  });
}

}  // namespace quorate::tools::app_test
