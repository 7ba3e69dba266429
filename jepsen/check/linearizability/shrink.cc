#include "jepsen/check/linearizability/shrink.h"

#include <algorithm>
#include <limits>
#include <unordered_map>
#include <unordered_set>
#include <utility>

namespace quorate::check {
namespace {

class Shrinker {
 public:
  Shrinker(Stepper& stepper, const ValueTable& values, const Budget& budget)
      : stepper_(stepper), values_(values), budget_(budget) {}

  bool IsInvalid(const std::vector<Operation>& operations) {
    return Linearize(stepper_, values_, operations, budget_).verdict == Verdict::kInvalid;
  }

  // The first moment from which on no order exists. Usually when the operation that the search was
  // stuck at returned; where it looked ahead, later.
  std::vector<Operation> CutSuffix(const std::vector<Operation>& operations, Time guess) {
    std::vector<Operation> known = KnownAt(operations, guess);
    if (IsInvalid(known)) return known;
    std::vector<Time> moments;
    for (const Operation& op : operations) {
      if (op.returned != kNever && op.returned > guess) moments.push_back(op.returned);
    }
    std::sort(moments.begin(), moments.end());
    const auto first = std::partition_point(moments.begin(), moments.end(), [&](Time moment) {
      return !IsInvalid(KnownAt(operations, moment));
    });
    return first == moments.end() ? operations : KnownAt(operations, *first);
  }

  void DropObservations(std::vector<Operation>& operations) {
    // The last answer stays: without it there is an order, which can take long to find.
    Time last = std::numeric_limits<Time>::min();
    for (const Operation& op : operations) {
      if (op.returned != kNever) last = std::max(last, op.returned);
    }
    std::vector<std::size_t> candidates;
    for (std::size_t i = 0; i < operations.size(); ++i) {
      if (operations[i].only_observes() && operations[i].returned != last) candidates.push_back(i);
    }
    Drop(operations, candidates);
  }

  void DropUnseenWrites(std::vector<Operation>& operations) {
    std::size_t before = 0;
    do {
      before = operations.size();
      Drop(operations, UnseenWrites(operations));
    } while (operations.size() < before);
  }

  // In any order that explains everything, all that wrote or read one value can be left out: others
  // still find what they found. Who compared with it and replaced it then simply writes.
  void DropValues(std::vector<Operation>& operations) {
    const std::vector<Value> values = ValuesInBetween(operations);
    for (std::size_t piece = values.size(); piece > 0; piece /= 2) {
      for (std::size_t begin = 0; begin < values.size(); begin += piece) {
        if (budget_.Expired()) return;
        const auto first = values.begin() + static_cast<std::ptrdiff_t>(begin);
        const auto count = std::min(piece, values.size() - begin);
        std::vector<Operation> left =
            Without(operations, {first, first + static_cast<std::ptrdiff_t>(count)});
        if (left.size() < operations.size() && IsInvalid(left)) operations = std::move(left);
      }
    }
  }

  // A write of a value that was written again before anyone asked for it explains nothing.
  void DropRepeatedWrites(std::vector<Operation>& operations) {
    std::unordered_map<Value, Time> first_sight;
    for (const Operation& op : operations) {
      const bool shows = op.is_read() || op.function == Function::kCas;
      if (op.compared_unequal) return;
      if (!shows) continue;
      const Value seen = op.is_read() ? op.result : values_.item(op.value, 0);
      const auto [at, is_new] = first_sight.try_emplace(seen, op.invoked);
      at->second = std::min(at->second, op.invoked);
    }
    std::unordered_map<Value, Time> last_write;  // that had ended by then: when it began
    for (const Operation& op : operations) {
      if (op.is_read() || op.returned == kNever) continue;
      const Value made = Made(values_, op);
      const auto sight = first_sight.find(made);
      if (sight != first_sight.end() && op.returned >= sight->second) continue;
      const auto [at, is_new] = last_write.try_emplace(made, op.invoked);
      at->second = std::max(at->second, op.invoked);
    }
    std::vector<std::size_t> repeated;
    for (std::size_t i = 0; i < operations.size(); ++i) {
      const Operation& op = operations[i];
      if (op.is_read() || op.returned == kNever) continue;
      const auto later = last_write.find(Made(values_, op));
      if (later != last_write.end() && op.returned < later->second) repeated.push_back(i);
    }
    Drop(operations, repeated);
  }

 private:
  // Those that were written, but for what the last answer is about.
  std::vector<Value> ValuesInBetween(const std::vector<Operation>& operations) const {
    std::vector<Value> values;
    const Operation* last = &operations.front();
    for (const Operation& op : operations) {
      if (op.compared_unequal) return {};  // it says something of all values
      if (!op.is_read()) values.push_back(Made(values_, op));
      if (op.returned != kNever && (last->returned == kNever || op.returned > last->returned)) {
        last = &op;
      }
    }
    std::sort(values.begin(), values.end());
    values.erase(std::unique(values.begin(), values.end()), values.end());
    std::erase_if(values, [&](Value value) {
      return value == last->result || value == last->value || value == values_.item(last->value, 0) ||
             value == values_.item(last->value, 1);
    });
    return values;
  }

  std::vector<Operation> Without(const std::vector<Operation>& operations,
                                 const std::unordered_set<Value>& values) const {
    std::vector<Operation> left;
    for (Operation op : operations) {
      if (values.contains(op.is_read() ? op.result : Made(values_, op))) continue;
      if (op.function == Function::kCas && values.contains(values_.item(op.value, 0))) {
        op.function = Function::kWrite;
        op.value = values_.item(op.value, 1);
      }
      left.push_back(op);
    }
    return left;
  }

  std::vector<std::size_t> UnseenWrites(const std::vector<Operation>& operations) const {
    std::unordered_set<Value> seen;
    for (const Operation& op : operations) {
      if (op.compared_unequal) return {};
      if (op.is_read()) {
        seen.insert(op.result);
      } else if (op.function == Function::kCas) {
        seen.insert(values_.items(op.value).front());
      } else if (op.function != Function::kWrite && op.function != Function::kDelete) {
        return {};
      }
    }
    std::vector<std::size_t> unseen;
    for (std::size_t i = 0; i < operations.size(); ++i) {
      const Operation& op = operations[i];
      if (op.is_read()) continue;
      if (!seen.contains(Made(values_, op))) unseen.push_back(i);
    }
    return unseen;
  }

  // Halves, quarters... of the candidates, as long as what is left stays invalid.
  void Drop(std::vector<Operation>& operations, const std::vector<std::size_t>& candidates) {
    std::vector<bool> gone(operations.size());
    for (std::size_t piece = candidates.size(); piece > 0; piece /= 2) {
      for (std::size_t begin = 0; begin < candidates.size(); begin += piece) {
        if (budget_.Expired()) break;
        std::vector<bool> without = gone;
        for (std::size_t i = begin; i < std::min(begin + piece, candidates.size()); ++i) {
          without[candidates[i]] = true;
        }
        if (without != gone && IsInvalid(Left(operations, without))) gone = without;
      }
    }
    operations = Left(operations, gone);
  }

  static std::vector<Operation> Left(const std::vector<Operation>& operations,
                                     const std::vector<bool>& gone) {
    std::vector<Operation> left;
    for (std::size_t i = 0; i < operations.size(); ++i) {
      if (!gone[i]) left.push_back(operations[i]);
    }
    return left;
  }

  Stepper& stepper_;
  const ValueTable& values_;
  const Budget& budget_;
};

}  // namespace

std::vector<Operation> KnownAt(const std::vector<Operation>& operations, Time moment) {
  std::vector<Operation> known;
  for (Operation op : operations) {
    if (op.invoked > moment) continue;
    if (op.returned != kNever && op.returned > moment) {
      if (op.only_observes()) continue;
      op.returned = kNever;
      op.outcome = Outcome::kInfo;
      op.has_result = false;
    }
    known.push_back(op);
  }
  return known;
}

std::vector<Operation> Shrink(Stepper& stepper, const ValueTable& values,
                              std::vector<Operation> operations, std::size_t stuck_at,
                              const Budget& budget) {
  Shrinker shrinker(stepper, values, budget);
  operations = shrinker.CutSuffix(operations, operations[stuck_at].returned);
  shrinker.DropObservations(operations);
  if (stepper.model() == Model::kRegister) {
    shrinker.DropUnseenWrites(operations);
    shrinker.DropValues(operations);
    shrinker.DropObservations(operations);
    shrinker.DropRepeatedWrites(operations);
    shrinker.DropValues(operations);
  }
  return operations;
}

}  // namespace quorate::check
