#include "jepsen/check/linearizability/growing_set.h"

#include <algorithm>
#include <limits>
#include <unordered_map>
#include <utility>

#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

// Along the chain: 2i for the additions that the i-th distinct result is the first to show, 2i + 1
// for the reads that returned it.
using Stage = std::size_t;

class Chain {
 public:
  Chain(const History& history, std::span<const Operation> operations)
      : history_(history), operations_(operations) {}

  std::optional<SetConflict> Conflict() {
    CollectReads();
    if (auto conflict = OrderReads()) return conflict;
    if (auto conflict = PlaceAdditions()) return conflict;
    return AgainstRealTime();
  }

 private:
  struct Read {
    std::size_t position;
    std::vector<Value> elements;  // in order
  };
  struct Placed {
    std::size_t position;
    Stage stage;
    bool may_be_later;  // an element that is there already can be added again at any time
  };

  const Operation& Op(std::size_t position) const { return operations_[position]; }

  void CollectReads() {
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      const Operation& op = operations_[i];
      if (!op.is_read() || !op.ok() || !op.has_result) continue;
      std::vector<Value> elements = history_.values.items(op.result);
      std::sort(elements.begin(), elements.end());
      reads_.push_back({i, std::move(elements)});
    }
    std::stable_sort(reads_.begin(), reads_.end(), [](const Read& a, const Read& b) {
      return a.elements.size() < b.elements.size();
    });
  }

  std::optional<SetConflict> OrderReads() {
    Stage stage = 1;
    const std::vector<Value> nothing;
    for (std::size_t i = 0; i < reads_.size(); ++i) {
      const std::vector<Value>& elements = reads_[i].elements;
      const std::vector<Value>& before = i > 0 ? reads_[i - 1].elements : nothing;
      const auto twice = std::adjacent_find(elements.begin(), elements.end());
      if (twice != elements.end()) {
        return SetConflict{{reads_[i].position}, Says(reads_[i]) + Show(*twice) + " twice"};
      }
      const auto lacking = FirstOf(before, elements);
      if (lacking) {
        const auto extra = FirstOf(elements, before);
        return SetConflict{{reads_[i].position, reads_[i - 1].position},
                           Says(reads_[i]) + Show(extra.value_or(kNil)) + " but not " +
                               Show(*lacking) + ", and the " + Called(reads_[i - 1]) +
                               " returned the opposite"};
      }
      if (i > 0 && elements.size() > before.size()) stage += 2;
      placed_.push_back({reads_[i].position, stage, false});
      for (const Value element : elements) first_shown_.try_emplace(element, i, stage - 1);
    }
    last_ = stage + 1;
    return std::nullopt;
  }

  std::optional<SetConflict> PlaceAdditions() {
    std::unordered_map<Value, std::size_t> first;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      if (Op(i).function != Function::kAdd) continue;
      const auto [at, is_new] = first.try_emplace(Op(i).value, i);
      if (!is_new && Op(i).invoked < Op(at->second).invoked) at->second = i;
    }
    for (const auto& [element, shown] : first_shown_) {
      if (first.contains(element)) continue;
      const Read& read = reads_[shown.first];
      return SetConflict{{read.position}, Says(read) + Show(element) + ", which no client added"};
    }
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      if (Op(i).function != Function::kAdd) continue;
      const auto shown = first_shown_.find(Op(i).value);
      const bool is_first = first[Op(i).value] == i;
      if (shown != first_shown_.end()) {
        if (is_first || Op(i).ok()) placed_.push_back({i, shown->second.second, !is_first});
      } else if (Op(i).ok()) {
        placed_.push_back({i, last_, !is_first});
      }
    }
    return std::nullopt;
  }

  std::optional<SetConflict> AgainstRealTime() {
    std::vector<const Placed*> by_invocation;
    for (const Placed& placed : placed_) by_invocation.push_back(&placed);
    std::vector<const Placed*> by_return = by_invocation;
    std::sort(by_invocation.begin(), by_invocation.end(), [&](const Placed* a, const Placed* b) {
      return Op(a->position).invoked < Op(b->position).invoked;
    });
    std::sort(by_return.begin(), by_return.end(), [&](const Placed* a, const Placed* b) {
      return Op(a->position).returned < Op(b->position).returned;
    });
    std::optional<SetConflict> conflict;
    const Placed* furthest = nullptr;  // of what had returned by then
    auto returned = by_return.begin();
    for (const Placed* placed : by_invocation) {
      const Time begun = Op(placed->position).invoked;
      for (; returned != by_return.end() && Op((*returned)->position).returned < begun;
           ++returned) {
        if (furthest == nullptr || (*returned)->stage > furthest->stage) furthest = *returned;
      }
      if (furthest == nullptr || placed->may_be_later || furthest->stage <= placed->stage) continue;
      // A read that lacks something is the easiest to see.
      if (Op(placed->position).is_read()) return Explain(*furthest, *placed);
      if (!conflict) conflict = Explain(*furthest, *placed);
    }
    return conflict;
  }

  // `before` had returned when `after` began, and yet comes later in the chain.
  SetConflict Explain(const Placed& before, const Placed& after) const {
    const Operation& earlier = Op(before.position);
    const Operation& later = Op(after.position);
    if (later.is_read()) {
      const Value lacking = earlier.is_read()
                                ? FirstOf(Elements(earlier), Elements(later)).value_or(kNil)
                                : earlier.value;
      return {{after.position, before.position},
              Describe(history_, later) + ", without " + Show(lacking) + ", but " +
                  Describe(history_, earlier) + " before it began"};
    }
    if (earlier.is_read()) {
      return {{before.position, after.position},
              Describe(history_, earlier) + ", with " + Show(later.value) +
                  ", before any client began to add it"};
    }
    const Read& read = reads_[first_shown_.at(later.value).first];
    return {{read.position, before.position, after.position},
            Says(read) + Show(later.value) + " but not " + Show(earlier.value) +
                ", which was added strictly earlier"};
  }

  std::vector<Value> Elements(const Operation& read) const {
    std::vector<Value> elements = history_.values.items(read.result);
    std::sort(elements.begin(), elements.end());
    return elements;
  }

  // The first that the other lacks.
  static std::optional<Value> FirstOf(const std::vector<Value>& some,
                                      const std::vector<Value>& other) {
    auto at = other.begin();
    for (const Value element : some) {
      while (at != other.end() && *at < element) ++at;
      if (at == other.end() || *at != element) return element;
    }
    return std::nullopt;
  }

  std::string Called(const Read& read) const {
    return quorate::check::Called(history_, Op(read.position));
  }
  std::string Says(const Read& read) const { return Called(read) + " returned "; }
  std::string Show(Value value) const { return history_.values.Show(value); }

  const History& history_;
  std::span<const Operation> operations_;
  std::vector<Read> reads_;  // the smallest result first
  std::vector<Placed> placed_;
  // Of each element: the first read that has it, and the stage of its addition.
  std::unordered_map<Value, std::pair<std::size_t, Stage>> first_shown_;
  Stage last_ = 0;  // of additions that no read shows
};

}  // namespace

std::optional<SetConflict> FindSetConflict(const History& history,
                                           std::span<const Operation> operations) {
  return Chain(history, operations).Conflict();
}

}  // namespace quorate::check
