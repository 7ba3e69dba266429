#include "jepsen/check/invariants/increment_search.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

namespace quorate::check {
namespace {

constexpr int kMaxSearchSteps = 2'000'000;
constexpr std::size_t kMaxSearchedIncrements = 500;  // limits the depth of the recursion
constexpr std::size_t kMaxDeadEnds = 20'000;         // limits the memory

// Among equal amounts, the earliest increment is always the best choice. The state of the search is
// therefore the number of used increments of each amount.
class IncrementSearch {
 public:
  IncrementSearch(std::span<const UnknownIncrement> increments, std::span<const IncrementGap> gaps)
      : gaps_(gaps) {
    std::map<std::int64_t, std::vector<Time>> by_amount;
    for (const UnknownIncrement& one : increments) {
      if (one.amount > 0) by_amount[one.amount].push_back(one.invoked);
    }
    // Large amounts go first, because small ones fit more of the later gaps.
    amounts_.assign(by_amount.rbegin(), by_amount.rend());
    for (auto& [amount, invoked] : amounts_) std::ranges::sort(invoked);
    used_.resize(amounts_.size());
  }

  bool FillFrom(std::size_t gap) {
    if (gap == gaps_.size()) return true;
    if (dead_ends_.contains(used_)) return false;  // Their sum determines the gap.
    Choice choice{gap, gaps_[gap].missing, {}};
    if (Extend(choice, 0)) return true;
    if (dead_ends_.size() < kMaxDeadEnds) dead_ends_.insert(used_);
    return false;
  }

 private:
  struct Choice {
    std::size_t gap = 0;
    std::int64_t missing = 0;
    std::multiset<Time> invoked;
  };

  bool Extend(Choice& choice, std::size_t first_amount) {
    for (std::size_t i = first_amount; i < amounts_.size() && ++steps_ < kMaxSearchSteps; ++i) {
      const auto& [amount, invoked] = amounts_[i];
      if (amount > choice.missing || used_[i] == invoked.size()) continue;
      const auto added = choice.invoked.insert(invoked[used_[i]++]);
      choice.missing -= amount;
      if (IsInTime(choice) && (choice.missing > 0 ? Extend(choice, i) : FillFrom(choice.gap + 1))) {
        return true;
      }
      choice.missing += amount;
      choice.invoked.erase(added);
      --used_[i];
    }
    return false;
  }

  bool IsInTime(const Choice& choice) const {
    const std::vector<Time>& deadlines = gaps_[choice.gap].deadlines;
    return choice.invoked.size() <= deadlines.size() &&
           std::equal(choice.invoked.rbegin(), choice.invoked.rend(), deadlines.begin(),
                      std::less_equal<>());
  }

  const std::span<const IncrementGap> gaps_;
  std::vector<std::pair<std::int64_t, std::vector<Time>>> amounts_;
  std::vector<std::uint16_t> used_;
  std::set<std::vector<std::uint16_t>> dead_ends_;
  int steps_ = 0;
};

}  // namespace

bool CanFillGaps(std::span<const UnknownIncrement> increments, std::span<const IncrementGap> gaps) {
  return increments.size() <= kMaxSearchedIncrements &&
         IncrementSearch(increments, gaps).FillFrom(0);
}

}  // namespace quorate::check
