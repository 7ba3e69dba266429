// How a trace writes keys, values, lists and transactions on all ports. The results are printable
// ASCII, and three dots outside quotes mark every omission.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

// Adds quotes unless the key is plain. A long key loses its middle.
std::string ShowKey(std::string_view key);
// 'value', or 'its start'...(900 bytes)
std::string ShowValue(std::string_view value);
// A key, `prefix*` or `[first, last)`.
std::string ShowRange(const Range& range);
std::string ShowAndAdd(const Range& range, KeySet& keys);
std::string ShowAndAddEach(const std::vector<std::string>& list, KeySet& keys);
// key='value'@7, with the index of the key's last change.
std::string ShowItem(std::string_view key, std::optional<std::string_view> value,
                     std::uint64_t index);
// A list does not tell an empty value from one that was not requested.
std::optional<std::string_view> UnlessEmpty(std::string_view value);
std::string ShowModified(std::uint64_t index);
std::string AtIndex(std::uint64_t index);
std::string Counted(std::uint64_t number, const std::string& noun);

// The name of an enumerator, or "?" if it has none.
std::string NameAt(int number, std::initializer_list<const char*> names);

// These three return an empty text for a default value.
std::string SortText(int field, bool is_descending);
std::string FlagText(std::string_view name, bool is_set);
template <typename Number>
std::string NumberText(std::string_view name, Number number) {
  return number == 0 ? "" : std::string(name) + " " + std::to_string(number);
}
// These two skip empty parts. Options have the form " (a, b)".
std::string JoinParts(std::string_view separator, std::initializer_list<std::string> parts);
std::string ShowOptions(std::initializer_list<std::string> options);

// "a, b, ... 3 more"
class ShortList {
 public:
  void Add(const std::string& item);
  std::size_t size() const { return shown_ + omitted_; }
  std::string Text() const;
  // "2 keys: a, b"
  std::string TextWithCount(const std::string& noun) const;

 private:
  std::string text_;
  std::size_t shown_ = 0;
  std::size_t omitted_ = 0;
};

template <typename Items, typename Show>
ShortList ShowEach(const Items& items, const Show& show) {
  ShortList list;
  for (const auto& item : items) list.Add(show(item));
  return list;
}

// "2 keys: a, b (count 9, more follow)"
std::string ShowPage(const ShortList& items, std::uint64_t count, bool has_more);

// Adds the first word of a step's text to `facts.steps`, unless it is there.
void NoteStep(std::string_view text, RequestFacts& facts);

// "if a then b, c else d". `show(step, facts)` returns the text of a step and adds its facts.
template <typename Compares, typename Steps, typename Show>
std::string ShowTransaction(const Compares& compares, const Steps& then, const Steps& otherwise,
                            RequestFacts& facts, const Show& show) {
  const auto part = [&](std::string_view word, const auto& steps, RequestFacts& into) {
    const ShortList list = ShowEach(steps, [&](const auto& step) {
      std::string text = show(step, into);
      NoteStep(word == "if " ? word : text, facts);
      return text;
    });
    return steps.empty() ? std::string() : std::string(word) + list.Text();
  };
  RequestFacts ignored;
  return JoinParts(
      " ", {part("if ", compares, facts), part(compares.empty() ? "" : "then ", then, facts),
            part("else ", otherwise, ignored)});
}

// The facts do not follow the branches of a nested transaction.
template <typename Show>
std::string ShowNested(RequestFacts& facts, const Show& show) {
  facts.compared.MarkPartial();
  facts.written.MarkPartial();
  RequestFacts ignored;
  return "{" + show(ignored) + "}";
}

// "ok", or "condition false [its results]". An empty result stands for a plain success.
std::string ShowBranch(bool succeeded, const std::vector<std::string>& results);

// Collects the changes of one message of a watch.
class ChangeList {
 public:
  // `text` is the whole description of the change.
  void Add(const std::string& key, std::uint64_t index, const std::string& text);
  Answer ToAnswer() const;

 private:
  ShortList list_;
  Answer answer_;
};

// "put key='value'@7" or "del key@7"
std::string ShowChange(std::string_view key, bool is_deleted, std::string_view value,
                       std::uint64_t index);

// Splits a text of this notation, for a comparison between runs. A quoted key or value is one word,
// with its quotes. The other words are left out if they have a digit, as indexes and IDs do.
std::vector<std::string> WordsWithoutNumbers(std::string_view text);

// The start of a watch, with its position. `watch` is the text of its messages.
CallText StartOfWatch(CallText watch);

}  // namespace quorate::testing::internal
