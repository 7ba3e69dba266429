#include "tools/kv/transaction_text.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/format/arguments.h"
#include "src/format/input_limits.h"
#include "tools/common/output.h"
#include "tools/common/settings.h"
#include "tools/kv/range_text.h"

namespace quorate::tools {
namespace {

using Words = std::vector<std::string>;

constexpr std::size_t kMaxLineWords = 64;  // more than a get with all of its options

Error InvalidTransaction(const std::string& what) {
  Error error;
  error.code = ErrorCode::kInvalid;
  error.error_class = ErrorClass::kFinal;
  error.detail = what;
  return error;
}

std::unexpected<Error> Wrong(std::size_t line, const std::string& what) {
  return std::unexpected(InvalidTransaction("line " + std::to_string(line) + ": " + what));
}

// Where the quoted word that starts at the front ends; npos: nowhere. As in a shell, '...' holds
// everything in as it is.
std::size_t ClosingQuote(std::string_view text) {
  if (text[0] == '\'') return text.find('\'', 1);
  for (std::size_t i = 1; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '"') {
      return i;
    }
  }
  return std::string_view::npos;
}

std::string Unquoted(std::string_view text) {
  std::string plain;  // \" is no escape of the lines format
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\' && i + 1 < text.size()) {
      if (text[i + 1] != '"') plain += text[i];
      plain += text[++i];
    } else {
      plain += text[i];
    }
  }
  return Unescape(plain);
}

// As word processors and web pages have them. A word that begins so was meant to be in quotes.
bool HasCurlyQuote(std::string_view line) {
  constexpr std::array<std::string_view, 5> kCurly = {"\u2018", "\u2019", "\u201c", "\u201d",
                                                      "\u201e"};
  return std::any_of(kCurly.begin(), kCurly.end(),
                     [&](std::string_view quote) { return line.starts_with(quote); });
}

// nullopt: a quote is not closed, something follows one at once, or it is a curly one. Stops
// after the first word beyond kMaxLineWords.
std::optional<std::vector<TransactionWord>> Split(std::string_view line) {
  constexpr std::string_view kBlanks = " \t\r";
  std::vector<TransactionWord> words;
  for (;;) {
    const std::size_t start = line.find_first_not_of(kBlanks);
    if (start == std::string_view::npos || line[start] == '#') return words;
    if (words.size() > kMaxLineWords) return words;
    line.remove_prefix(start);
    std::size_t end = 0;
    if (HasCurlyQuote(line)) return std::nullopt;
    if (line[0] == '"' || line[0] == '\'') {
      end = ClosingQuote(line);
      if (end == std::string_view::npos) return std::nullopt;
      const std::string_view inside = line.substr(1, end - 1);
      words.push_back({line[0] == '"' ? Unquoted(inside) : std::string(inside), /*quoted=*/true});
      ++end;
      if (end < line.size() && kBlanks.find(line[end]) == std::string_view::npos) {
        return std::nullopt;
      }
    } else {
      end = std::min(line.find_first_of(kBlanks), line.size());
      words.push_back({Unquoted(line.substr(0, end)), /*quoted=*/line[0] == '\\'});
    }
    line.remove_prefix(end);
  }
}

std::string NoNumber(const std::string& text) {
  return "'" + Escape(text) + "' is not a signed 64-bit integer";
}

bool IsPlainComparison(const Words& words) {
  const std::string& what = words[0];
  if (what == "exists" || what == "missing") return words.size() == 2;
  return words.size() == 4 && (what == "value" || what == "number" || what == "index");
}

Result<Compare> ParseCompare(std::size_t line, const Words& words) {
  const std::string& what = words[0];
  if (what == "exists") return Compare::Exists(words[1]);
  if (what == "missing") return Compare::Missing(words[1]);
  const auto relation = ParseRelation(words[2]);
  if (!relation) return Wrong(line, relation.error());
  if (what == "value") return Compare::Value(words[1], *relation, words[3]);
  if (what == "number") {
    const auto number = ParseNumber<std::int64_t>(words[3]);
    if (!number) return Wrong(line, NoNumber(words[3]));
    return Compare::Number(words[1], *relation, *number);
  }
  const auto index = ParseNumber<std::uint64_t>(words[3]);
  if (!index) return Wrong(line, "'" + Escape(words[3]) + "' is not an index");
  return Compare::Revision(words[1], *relation, *index);
}

Result<std::chrono::milliseconds> TtlIn(std::size_t line, const std::string& text) {
  const auto ttl = ParseTtl(text);
  if (!ttl) return Wrong(line, ttl.error());
  return *ttl;
}

Result<Change> ParseChange(std::size_t line, const Words& words) {
  const std::string& what = words[0];
  if (words.size() == 3 && what == "put") return Change::Put(words[1], words[2]);
  if (words.size() == 4 && what == "put") {
    return TtlIn(line, words[3]).transform([&](auto ttl) {
      return Change::Put(words[1], words[2]).Ttl(ttl);
    });
  }
  if (words.size() == 3 && what == "touch") {
    return TtlIn(line, words[2]).transform([&](auto ttl) { return Change::Touch(words[1], ttl); });
  }
  if (words.size() == 3 && what == "append") return Change::Append(words[1], words[2]);
  if (words.size() == 2 && what == "del") return Change::Delete(words[1]);
  if (words.size() == 2 && what == "get") return Change::Get(words[1]);
  if ((words.size() == 2 || words.size() == 3) && what == "incr") {
    const auto by = ParseNumber<std::int64_t>(words.size() == 3 ? words[2] : "1");
    if (!by) return Wrong(line, NoNumber(words[2]));
    return Change::Increment(words[1], *by);
  }
  return Wrong(line,
               "an operation is one of: put KEY VALUE [TTL], del KEYS, incr KEY [BY], append KEY "
               "VALUE, get KEYS, touch KEY TTL, txn. See quorate txn --help for their options");
}

enum class Section { kNone, kIf, kThen, kElse };

std::optional<Section> ParseSection(const Words& words) {
  if (words.size() != 1) return std::nullopt;
  if (words[0] == "if") return Section::kIf;
  if (words[0] == "then") return Section::kThen;
  if (words[0] == "else") return Section::kElse;
  return std::nullopt;
}

// Collects the lines of a transaction and of those nested in it.
class TransactionBuilder {
 public:
  Result<void> Add(std::size_t line, TransactionLine quoted) {
    Words words;
    for (const TransactionWord& word : quoted) words.push_back(word.text);
    Nesting& current = open_.back();
    if (const auto next = ParseSection(words)) {
      if (std::exchange(current.seen.at(static_cast<std::size_t>(*next)), true)) {
        return Wrong(line, "duplicate section '" + words.front() + "'");
      }
      current.section = *next;
      return {};
    }
    if (words == Words{"end"}) return Close(line);
    if (current.section == Section::kNone) {
      return Wrong(line, "expected 'if', 'then' or 'else', not '" + Escape(words[0]) + "'");
    }
    if (++part_count_ > input_limits::kMaxRangeTransactionParts) return TooManyParts(line);
    const bool compares = current.section == Section::kIf;
    if (compares && !IsPlainComparison(words)) {
      return Append(AtLine(line, ParseRangeCompare(quoted)), current.parts.when);
    }
    if (!compares && HasOperationOptions(quoted)) {
      is_explicit_range_ = is_explicit_range_ || words[0] != "put";
      return Append(AtLine(line, ParseOperationWithOptions(quoted)), current.branch());
    }
    if (auto valid = ValidateDataWords(quoted); !valid) return Wrong(line, valid.error());
    if (compares) return Append(ParseCompare(line, words), current.parts.when);
    if (words == Words{"txn"}) return Open(line);
    return Append(ParseChange(line, words), current.branch());
  }

  Result<ParsedTransaction> Finish() {
    if (open_.size() > 1) return Wrong(open_.back().line, "this 'txn' has no 'end'");
    RangeTransaction& parts = open_.back().parts;
    if (parts.then.empty() && parts.otherwise.empty()) {
      return Wrong(1, "a transaction needs an operation under 'then' or 'else'");
    }
    return ParsedTransaction{std::move(parts), is_explicit_range_};
  }

 private:
  struct Nesting {
    std::size_t line = 0;  // of its 'txn'
    RangeTransaction parts{};
    Section section = Section::kNone;
    std::array<bool, 4> seen{};

    std::vector<RangeOperation>& branch() {
      return section == Section::kThen ? parts.then : parts.otherwise;
    }
  };

  template <typename T>
  static Result<T> AtLine(std::size_t line, Parsed<T> parsed) {
    if (!parsed) return Wrong(line, parsed.error());
    return *std::move(parsed);
  }

  // A Compare and a Change convert to the parts of a range transaction.
  template <typename Part, typename RangePart>
  static Result<void> Append(Result<Part> part, std::vector<RangePart>& parts) {
    if (!part) return std::unexpected(std::move(part.error()));
    parts.push_back(*std::move(part));
    return {};
  }

  std::unexpected<Error> TooManyParts(std::size_t line) const {
    constexpr std::size_t kMost = input_limits::kMaxRangeTransactionParts;
    auto wrong =
        Wrong(line, "too many comparisons and operations: the limit is " + std::to_string(kMost));
    wrong.error().code = ErrorCode::kTooLarge;
    wrong.error().have = part_count_;
    wrong.error().want = kMost;
    return wrong;
  }

  Result<void> Open(std::size_t line) {
    if (open_.size() == input_limits::kMaxTransactionDepth) {
      return Wrong(line, "transactions nest at most " + std::to_string(open_.size()) + " deep");
    }
    open_.push_back({.line = line});
    return {};
  }

  Result<void> Close(std::size_t line) {
    if (open_.size() == 1) return Wrong(line, "this 'end' has no 'txn'");
    Nesting closed = std::move(open_.back());
    open_.pop_back();
    open_.back().branch().emplace_back(NestedTransaction(std::move(closed.parts)));
    return {};
  }

  std::vector<Nesting> open_ = std::vector<Nesting>(1);
  std::size_t part_count_ = 0;  // including the nested ones
  bool is_explicit_range_ = false;
};

}  // namespace

Result<ParsedTransaction> ParseTransaction(std::string_view text) {
  TransactionBuilder builder;
  for (std::size_t line = 1; !text.empty(); ++line) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const auto words = Split(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (!words)
      return Wrong(line,
                   "invalid quoting: use straight quotes (\" or '), close them, and put a space "
                   "after the closing quote");
    if (words->empty()) continue;
    if (words->size() > kMaxLineWords) {
      return Wrong(line, "the line has more than " + std::to_string(kMaxLineWords) +
                             " words: quote a value that contains spaces");
    }
    if (auto added = builder.Add(line, *words); !added) return std::unexpected(added.error());
  }
  return builder.Finish();
}

}  // namespace quorate::tools
