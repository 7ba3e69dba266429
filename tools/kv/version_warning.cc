#include "tools/kv/version_warning.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "client/types/scan_range.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

// The transaction has already run, so the warning must not delay the exit for long.
constexpr std::chrono::seconds kHistoryStatusTimeout{2};

// A comparison that only tests whether a key exists is right without history too.
bool CountsVersions(const RangeCompare& compare) {
  const bool splits_below =
      compare.relation == Relation::kLess || compare.relation == Relation::kGreaterOrEqual;
  return compare.target == RangeCompare::Target::kVersion &&
         compare.number > (splits_below ? 1U : 0U);
}

std::vector<Range> RangesWithComparedVersions(const RangeTransaction& outermost) {
  std::vector<Range> ranges;
  for (std::vector<const RangeTransaction*> pending{&outermost}; !pending.empty();) {
    const RangeTransaction& transaction = *pending.back();
    pending.pop_back();
    for (const RangeCompare& compare : transaction.when) {
      if (!CountsVersions(compare)) continue;
      const KeyOrRange& keys = compare.keys;
      ranges.push_back(keys.last ? Range{keys.first, *keys.last} : Range::Key(keys.first));
    }
    const auto add_nested = [&pending](const RangeOperation& step) {
      const auto* nested = std::get_if<NestedTransaction>(&step);
      if (nested != nullptr) pending.push_back(&nested->get());
    };
    std::ranges::for_each(transaction.then, add_nested);
    std::ranges::for_each(transaction.otherwise, add_nested);
  }
  return ranges;
}

}  // namespace

void WarnOfVersionsWithoutHistory(Client& client, const RangeTransaction& transaction) {
  const std::vector<Range> ranges = RangesWithComparedVersions(transaction);
  if (ranges.empty()) return;
  const auto history = client.ReadHistory({.level = kEventual, .timeout = kHistoryStatusTimeout});
  if (!history) return;
  const HistoryStatus& status = history->status;
  const auto uncovered = std::ranges::find_if(ranges, [&status](const Range& range) {
    return !status.enabled || !internal::CommonPrefixOf(range).starts_with(status.prefix);
  });
  if (uncovered == ranges.end()) return;
  PrintError("warning: the version comparison for '" + Escape(uncovered->first) +
             "' cannot detect changes, because every key without history has version 1. Compare "
             "the index instead, or see `quorate history on --help`");
}

}  // namespace quorate::tools
