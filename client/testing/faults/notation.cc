#include "client/testing/faults/notation.h"

#include <algorithm>
#include <cctype>

namespace quorate::testing::internal {
namespace {

// These keep an ordinary call on one line, and a list on about three.
constexpr std::size_t kShownKeyBytes = 64;
constexpr std::size_t kShownValueBytes = 40;
constexpr std::size_t kShownListBytes = 240;

std::string InQuotes(std::string_view bytes) {
  std::string escaped;
  for (const char c : bytes) {
    if (c == '\'' || c == '\\') escaped += '\\';
    escaped += c;
  }
  return "'" + Printable(escaped, escaped.size()) + "'";
}

bool IsPlainKey(std::string_view key) {
  return !key.empty() && key.find("...") == std::string_view::npos &&
         key.find_first_of("'\\,*=@()[]{}") == std::string_view::npos &&
         std::ranges::all_of(key, [](char c) { return c > ' ' && c <= '~'; });
}

// The length of the quoted text, the word or the single other byte at the start.
std::size_t SizeOfFirstWord(std::string_view text) {
  const auto is_in_word = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  std::size_t size = 1;
  if (text.front() == '\'') {
    while (size < text.size() && text[size] != '\'') size += text[size] == '\\' ? 2 : 1;
    return std::min(size + 1, text.size());
  }
  while (is_in_word(text.front()) && size < text.size() && is_in_word(text[size])) ++size;
  return size;
}

}  // namespace

std::string ShowKey(std::string_view key) {
  constexpr std::size_t kHalf = kShownKeyBytes / 2;
  if (key.size() <= kShownKeyBytes) return IsPlainKey(key) ? std::string(key) : InQuotes(key);
  return InQuotes(key.substr(0, kHalf)) + "..." + InQuotes(key.substr(key.size() - kHalf));
}

std::string ShowValue(std::string_view value) {
  if (value.size() <= kShownValueBytes) return InQuotes(value);
  return InQuotes(value.substr(0, kShownValueBytes)) + "...(" + Counted(value.size(), "byte") + ")";
}

std::string ShowRange(const Range& range) {
  if (range.last == RangeOfKey(range.first).last) return ShowKey(range.first);
  if (range.last == Range::Prefix(range.first).last)
    return range.first.empty() ? "*" : ShowKey(range.first) + "*";
  return "[" + ShowKey(range.first) + ", " + (range.last.empty() ? "*" : ShowKey(range.last)) + ")";
}

std::string ShowAndAdd(const Range& range, KeySet& keys) {
  keys.Add(range);
  return ShowRange(range);
}

std::string ShowAndAddEach(const std::vector<std::string>& list, KeySet& keys) {
  return ShowEach(list,
                  [&keys](const std::string& key) { return ShowAndAdd(RangeOfKey(key), keys); })
      .Text();
}

std::optional<std::string_view> UnlessEmpty(std::string_view value) {
  return value.empty() ? std::nullopt : std::optional(value);
}

std::string ShowItem(std::string_view key, std::optional<std::string_view> value,
                     std::uint64_t index) {
  return ShowKey(key) + (value ? "=" + ShowValue(*value) : "") + ShowModified(index);
}

std::string ShowModified(std::uint64_t index) {
  return index == 0 ? "" : "@" + std::to_string(index);
}

std::string AtIndex(std::uint64_t index) {
  return NumberText(" at index", index);
}

std::string Counted(std::uint64_t number, const std::string& noun) {
  return std::to_string(number) + " " + noun + (number == 1 ? "" : "s");
}

std::string NameAt(int number, std::initializer_list<const char*> names) {
  return number >= 0 && number < std::ssize(names) ? names.begin()[number] : "?";
}

// The native protocol numbers the fields as etcd does.
std::string SortText(int field, bool is_descending) {
  return JoinParts(" ",
                   {NameAt(field, {"", "by version", "by creation", "by modification", "by value"}),
                    FlagText("descending", is_descending)});
}

std::string FlagText(std::string_view name, bool is_set) {
  return is_set ? std::string(name) : "";
}

std::string JoinParts(std::string_view separator, std::initializer_list<std::string> parts) {
  std::string text;
  for (const std::string& part : parts) {
    if (!text.empty() && !part.empty()) text += separator;
    text += part;
  }
  return text;
}

std::string ShowOptions(std::initializer_list<std::string> options) {
  const std::string text = JoinParts(", ", options);
  return text.empty() ? "" : " (" + text + ")";
}

void ShortList::Add(const std::string& item) {
  if (text_.size() >= kShownListBytes) {
    ++omitted_;
  } else {
    text_.append(shown_++ == 0 ? "" : ", ").append(item);
  }
}

std::string ShortList::Text() const {
  return omitted_ == 0 ? text_ : text_ + ", ... " + std::to_string(omitted_) + " more";
}

std::string ShortList::TextWithCount(const std::string& noun) const {
  return JoinParts(": ", {Counted(size(), noun), Text()});
}

std::string ShowPage(const ShortList& items, std::uint64_t count, bool has_more) {
  return items.TextWithCount("key") +
         ShowOptions({count > items.size() ? NumberText("count", count) : "",
                      FlagText("more follow", has_more)});
}

void NoteStep(std::string_view text, RequestFacts& facts) {
  constexpr std::size_t kMaxSteps = 8;  // Only an invalid transaction has more kinds.
  const std::string word(text.starts_with('{') ? "txn" : text.substr(0, text.find(' ')));
  if (facts.steps.size() < kMaxSteps && !std::ranges::contains(facts.steps, word))
    facts.steps.push_back(word);
}

std::string ShowBranch(bool succeeded, const std::vector<std::string>& results) {
  std::string text = succeeded ? "ok" : "condition false";
  if (std::ranges::all_of(results, [](const std::string& one) { return one.empty(); })) return text;
  const auto show = [](const std::string& one) { return one.empty() ? "ok" : one; };
  return text + " [" + ShowEach(results, show).Text() + "]";
}

void ChangeList::Add(const std::string& key, std::uint64_t index, const std::string& text) {
  list_.Add(text);
  if (answer_.changes++ == 0) answer_.first_index = index;
  answer_.status = Answer::Status::kOk;
  answer_.index = index;
  answer_.changed.Add(RangeOfKey(key));
}

Answer ChangeList::ToAnswer() const {
  Answer answer = answer_;
  answer.text = answer.changes > 1 ? list_.TextWithCount("change") : list_.Text();
  return answer;
}

std::string ShowChange(std::string_view key, bool is_deleted, std::string_view value,
                       std::uint64_t index) {
  return is_deleted ? "del " + ShowItem(key, std::nullopt, index)
                    : "put " + ShowItem(key, value, index);
}

std::vector<std::string> WordsWithoutNumbers(std::string_view text) {
  const auto is_letter = [](char c) { return std::isalpha(static_cast<unsigned char>(c)) != 0; };
  std::vector<std::string> words;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, SizeOfFirstWord(text));
    if (word.front() == '\'' || std::ranges::all_of(word, is_letter)) words.emplace_back(word);
    text.remove_prefix(word.size());
  }
  return words;
}

CallText StartOfWatch(CallText watch) {
  const std::optional<std::uint64_t> position = watch.facts.position;
  watch.operation = "start " + watch.operation;
  watch.detail += !position                   ? " from now"
                  : watch.port == Port::kEtcd ? " from revision " + std::to_string(*position + 1)
                                              : " after index " + std::to_string(*position);
  return watch;
}

}  // namespace quorate::testing::internal
