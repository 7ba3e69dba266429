#include "tools/kv/range_text.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "src/format/arguments.h"

namespace quorate::tools {
namespace {

constexpr std::string_view kComparisonForms =
    "a comparison is one of: value KEYS = VALUE, number KEY = NUMBER, index KEYS = INDEX, "
    "create-revision KEYS = INDEX, version KEYS = NUMBER, lease KEYS = ID, count KEYS = NUMBER "
    "(also !=, <, <=, >, >=), exists KEYS, missing KEYS, unchanged KEYS since INDEX";

// The names that LineOptions is asked for, in any kind of line.
constexpr auto kLineOptionNames = std::to_array<std::string_view>({"--as-of",
                                                                   "--count",
                                                                   "--descending",
                                                                   "--from",
                                                                   "--keep-expiry",
                                                                   "--keep-lease",
                                                                   "--keep-value",
                                                                   "--keys-only",
                                                                   "--lease",
                                                                   "--limit",
                                                                   "--max-create-revision",
                                                                   "--max-index",
                                                                   "--min-create-revision",
                                                                   "--min-index",
                                                                   "--prefix",
                                                                   "--return-previous",
                                                                   "--sort-by",
                                                                   "--to",
                                                                   "--ttl",
                                                                   "--yes"});

// The options of one line. Each Read method takes one, and Finish() reports the first problem.
class LineOptions {
 public:
  explicit LineOptions(TransactionLine words) {
    for (std::size_t i = 0; i < words.size(); ++i) {
      const std::string& name = words[i].text;
      if (!words[i].is_option()) Fail("unexpected " + Quoted(name) + " in place of an option");
      const bool has_value = i + 1 < words.size() && !words[i + 1].is_option();
      std::optional<std::string> value;
      if (has_value) value = words[++i].text;
      if (!values_.emplace(name, std::move(value)).second) Fail(Quoted(name) + " appears twice");
    }
  }

  bool ReadFlag(const std::string& name) {
    const auto option = Take(name);
    if (option && option.mapped()) Fail(name + " takes no value");
    return !option.empty();
  }
  std::optional<std::string> ReadText(const std::string& name) {
    auto option = Take(name);
    if (!option) return std::nullopt;
    if (!option.mapped()) Fail(name + " needs a value");
    return std::move(option.mapped());
  }
  // Leaves `out` unchanged if the option is absent.
  template <typename Parse, typename T>
  void Read(const std::string& name, Parse parse, T& out) {
    const std::optional<std::string> text = ReadText(name);
    if (!text) return;
    if (const auto parsed = parse(*text)) {
      out = *parsed;
    } else {
      Fail(name + ": " + parsed.error());
    }
  }
  void Fail(const std::string& problem) {
    if (problem_.empty()) problem_ = problem;
  }

  template <typename T>
  Parsed<T> Finish(T result) {
    if (!values_.empty()) {
      return std::unexpected("unknown option " + Quoted(values_.begin()->first) +
                             ". Supported options:" + known_);
    }
    if (!problem_.empty()) return std::unexpected(problem_);
    return result;
  }

 private:
  using Values = std::map<std::string, std::optional<std::string>>;

  Values::node_type Take(const std::string& name) {
    known_ += " " + name;
    return values_.extract(name);
  }

  Values values_;
  std::string known_;
  std::string problem_;
};

// The words of KEYS, and any options after them.
struct KeySelection {
  explicit KeySelection(TransactionLine words)
      : has_key(!words.empty() && !words.front().is_option()),
        options(words.subspan(has_key ? 1 : 0)),
        bounds{options.ReadText("--prefix"), options.ReadText("--from"), options.ReadText("--to")} {
    if (has_key == bounds.any()) {
      options.Fail("give either a key, or a range with --prefix PREFIX, --from KEY or --to KEY");
    }
    keys = has_key ? KeyOrRange(words.front().text) : bounds.range();
  }

  // An unset shell variable must not widen the range.
  void RejectEmptyEnd() {
    if (bounds.to && bounds.to->empty())
      options.Fail("--to is empty: omit it for a range without an end");
  }

  bool has_key;
  LineOptions options;
  RangeBounds bounds;
  KeyOrRange keys;
};

Parsed<KeyOrRange> ParseKeySelection(TransactionLine words) {
  KeySelection selection(words);
  selection.RejectEmptyEnd();
  return selection.options.Finish(selection.keys);
}

Parsed<std::uint64_t> ParseCount(std::string_view text) {
  return ParseInteger<std::uint64_t>(text);
}

struct CompareForm {
  std::string_view name;
  RangeCompare::Target target;
  Parsed<std::uint64_t> (*parse)(std::string_view);  // null for a value
};

constexpr std::array<CompareForm, 7> kCompareForms = {{
    {"value", RangeCompare::Target::kValue, nullptr},
    {"index", RangeCompare::Target::kRevision, ParseCount},
    {"create-revision", RangeCompare::Target::kCreateRevision, ParseCount},
    {"version", RangeCompare::Target::kVersion, ParseCount},
    {"lease", RangeCompare::Target::kLease, ParseLeaseIdOrZero},
    {"count", RangeCompare::Target::kCount, ParseCount},
    {"unchanged", RangeCompare::Target::kUnchangedSince, ParseRevision},
}};

Parsed<Relation> ParseRelationOf(const CompareForm& form, const std::string& word) {
  if (form.target != RangeCompare::Target::kUnchangedSince) return ParseRelation(word);
  if (word == "since") return Relation::kEqual;
  return std::unexpected(std::string("expected unchanged KEYS since INDEX"));
}

Parsed<RangeOperation> ParsePutOptions(TransactionLine line) {
  if (auto valid = ValidateDataWords(line.first(3)); !valid) {
    return std::unexpected(valid.error());
  }
  RangePut put{.key = line[1].text, .value = line[2].text};
  const bool has_ttl = !line[3].is_option();
  LineOptions options(line.subspan(has_ttl ? 4 : 3));
  std::optional<std::chrono::milliseconds> ttl;
  if (has_ttl) {
    const auto parsed = ParseTtl(line[3].text);
    if (!parsed) return std::unexpected(parsed.error());
    ttl = *parsed;
  } else {
    options.Read("--ttl", ParseTtl, ttl);
  }
  put.ttl = ttl.value_or(put.ttl);
  options.Read("--lease", ParseLeaseId, put.lease);
  put.return_previous = options.ReadFlag("--return-previous");
  put.keep_value = options.ReadFlag("--keep-value");
  put.keep_lease = options.ReadFlag("--keep-lease");
  put.keep_expiry = options.ReadFlag("--keep-expiry");
  if (ttl && put.keep_expiry) options.Fail("a put cannot both keep the key's expiry and set a TTL");
  return options.Finish(RangeOperation(std::move(put)));
}

Parsed<RangeOperation> ParseDeleteOptions(TransactionLine line) {
  KeySelection selection(line.subspan(1));
  const RangeDelete del{.keys = selection.keys,
                        .return_previous = selection.options.ReadFlag("--return-previous")};
  const auto risk = DescribeDeleteRisk(selection.bounds, "--");
  if (!selection.options.ReadFlag("--yes") && !selection.has_key && risk) {
    selection.options.Fail(*risk + ": add --yes to confirm");
  }
  return selection.options.Finish(RangeOperation(del));
}

Parsed<RangeOperation> ParseGetOptions(TransactionLine line) {
  KeySelection selection(line.subspan(1));
  selection.RejectEmptyEnd();
  LineOptions& options = selection.options;
  RangeRead read{.keys = selection.keys};
  options.Read("--limit", ParseCount, read.limit);
  read.keys_only = options.ReadFlag("--keys-only");
  read.count_only = options.ReadFlag("--count");
  options.Read("--sort-by", ParseSortBy, read.sort_by);
  read.descending = options.ReadFlag("--descending");
  options.Read("--min-index", ParseCount, read.min_revision);
  options.Read("--max-index", ParseCount, read.max_revision);
  options.Read("--min-create-revision", ParseCount, read.min_create_revision);
  options.Read("--max-create-revision", ParseCount, read.max_create_revision);
  options.Read("--as-of", ParseRevision, read.as_of);
  const bool narrowed = (read.limit | read.min_revision | read.max_revision |
                         read.min_create_revision | read.max_create_revision) != 0;
  if (read.count_only && narrowed) {
    options.Fail(
        "--count counts the whole range: omit --limit and the filters, or use --keys-only");
  }
  return options.Finish(RangeOperation(read));
}

}  // namespace

Validation<> ValidateDataWords(std::span<const TransactionWord> words) {
  for (const TransactionWord& word : words) {
    if (!word.is_option() || std::ranges::count(kLineOptionNames, word.text) == 0) continue;
    return std::unexpected("the option " + word.text +
                           " stands in the place of a key or value. Add the missing word, or "
                           "write \"" +
                           word.text + "\" in quotes if it is data");
  }
  return {};
}

Parsed<RangeCompare> ParseRangeCompare(TransactionLine line) {
  const std::string& what = line.front().text;
  if (what == "exists") return ParseKeySelection(line.subspan(1)).transform(RangeCompare::Exists);
  if (what == "missing") return ParseKeySelection(line.subspan(1)).transform(RangeCompare::Missing);
  const auto* const form = std::ranges::find(kCompareForms, what, &CompareForm::name);
  if (form == kCompareForms.end() || line.size() < 4) {
    return std::unexpected(std::string(kComparisonForms));
  }
  const auto relation = ParseRelationOf(*form, line[line.size() - 2].text);
  if (!relation) return std::unexpected(relation.error());
  const auto keys = ParseKeySelection(line.subspan(1, line.size() - 3));
  if (!keys) return std::unexpected(keys.error());
  if (auto valid = ValidateDataWords(line.last(1)); !valid) {
    return std::unexpected(valid.error());
  }
  if (form->parse == nullptr) return RangeCompare::Value(*keys, *relation, line.back().text);
  return form->parse(line.back().text).transform([&](std::uint64_t number) {
    return RangeCompare{*keys, form->target, *relation, number};
  });
}

bool HasOperationOptions(TransactionLine line) {
  const std::string& what = line.front().text;
  const auto has_option = [](TransactionLine words) {
    return std::ranges::any_of(words, &TransactionWord::is_option);
  };
  if (what == "put") return line.size() > 3 && has_option(line.subspan(3));
  return (what == "del" || what == "get") && line.size() > 2 && has_option(line);
}

Parsed<RangeOperation> ParseOperationWithOptions(TransactionLine line) {
  if (line.front().text == "put") return ParsePutOptions(line);
  return line.front().text == "del" ? ParseDeleteOptions(line) : ParseGetOptions(line);
}

}  // namespace quorate::tools
