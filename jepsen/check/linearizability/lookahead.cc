#include "jepsen/check/linearizability/lookahead.h"

#include <algorithm>
#include <limits>
#include <set>
#include <unordered_set>

namespace quorate::check {
namespace {

// Events looked at for the next answer; what is further away is not worth it.
constexpr int kHorizon = 512;
// Of pieces of text, all different, that are looked for.
constexpr std::size_t kMaxLengths = 64;
// Sums of larger numbers might wrap, as the model's do.
constexpr std::int64_t kLargeNumber = std::int64_t{1} << 36;

class SumsByTime {
 public:
  void Add(Time at, std::int64_t amount) {
    if (amount != 0) sums_.emplace_back(at, amount);
  }
  void Sort() {
    std::sort(sums_.begin(), sums_.end());
    std::int64_t sum = 0;
    for (auto& entry : sums_) entry.second = sum += entry.second;
  }
  // Of all that was added up to that time.
  std::int64_t Until(Time time) const {
    const auto after = std::partition_point(sums_.begin(), sums_.end(),
                                            [&](const auto& entry) { return entry.first <= time; });
    return after == sums_.begin() ? 0 : std::prev(after)->second;
  }

 private:
  std::vector<std::pair<Time, std::int64_t>> sums_;
};

}  // namespace

Lookahead::Lookahead(const Stepper& stepper, const ValueTable& values,
                     std::span<const Operation> operations, const Remaining& remaining,
                     const Unanswered& unanswered)
    : stepper_(stepper),
      values_(values),
      operations_(operations),
      remaining_(remaining),
      unanswered_(unanswered),
      kind_(KindOf(operations)) {
  NoteDequeues();
  if (kind_ == Kind::kTransactions) registers_.emplace(values, operations);
  if (kind_ != Kind::kRegister) return;
  for (std::uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    Count(op, 1);
    if (!op.ok() || op.compared_unequal) continue;
    if (op.function == Function::kCas || (op.is_read() && IsShown(op))) {
      Demand& demand = demands_[op.is_read() ? op.result : values.item(op.value, 0)];
      ++demand.all_answers;
      demand.last_needed = std::max(demand.last_needed, remaining.InvocationOf(i));
    }
  }
}

Lookahead::Kind Lookahead::KindOf(std::span<const Operation> operations) const {
  const auto all = [&](auto&& predicate) {
    return std::all_of(operations.begin(), operations.end(), predicate);
  };
  const auto is_plain = [](const Operation& op) {
    return op.is_read() || op.function == Function::kWrite || op.function == Function::kDelete;
  };
  switch (stepper_.model()) {
    case Model::kRegister:
      return all([&](const Operation& op) { return is_plain(op) || op.function == Function::kCas; })
                 ? Kind::kRegister
                 : Kind::kNone;
    case Model::kAppend:
    case Model::kKv:
      return all([&](const Operation& op) {
        return is_plain(op) || op.function == Function::kAppend;
      })
                 ? Kind::kText
                 : Kind::kNone;
    case Model::kCounter:
      return all([&](const Operation& op) {
        return Amount(op) > -kLargeNumber && Amount(op) < kLargeNumber;
      })
                 ? Kind::kSum
                 : Kind::kNone;
    case Model::kFifoQueue:
      return HasDistinctElements(operations) ? Kind::kQueue : Kind::kNone;
    case Model::kMultiRegister:
      return Kind::kTransactions;
    default:
      return Kind::kNone;
  }
}

bool Lookahead::HasDistinctElements(std::span<const Operation> operations) const {
  std::unordered_set<Value> elements;
  return std::all_of(operations.begin(), operations.end(), [&](const Operation& op) {
    return op.function != Function::kEnqueue || elements.insert(op.value).second;
  });
}

void Lookahead::NoteDequeues() {
  for (std::uint32_t i = 0; i < operations_.size(); ++i) {
    if (operations_[i].function != Function::kDequeue) continue;
    if (operations_[i].ok()) {
      taken_.try_emplace(operations_[i].result, i);
    } else {
      some_taken_unknown_ = true;
    }
  }
}

// Whether its answer says what the state is.
bool Lookahead::IsShown(const Operation& op) const {
  return op.ok() && op.has_result;
}

void Lookahead::Count(const Operation& op, int change) {
  if (kind_ != Kind::kRegister) return;
  if (op.compared_unequal) {
    unequal_ += change;
    return;
  }
  if (op.is_read()) {
    if (!IsShown(op)) return;
    Demand& demand = demands_[op.result];
    demand.waiting += change;
    demand.waiting_answers += change;
    return;
  }
  demands_[Made(values_, op)].sources += change;
  if (op.function != Function::kCas) return;
  Demand& demand = demands_[values_.item(op.value, 0)];
  demand.waiting += change;
  if (op.ok()) demand.waiting_answers += change;
}

// To find so by trying all orders can take for ever.
std::optional<std::uint32_t> Lookahead::ReadFromNowhere(State initial) const {
  if (kind_ == Kind::kRegister) return ValueFromNowhere(static_cast<Value>(initial));
  if (kind_ == Kind::kText) return TextFromNowhere(static_cast<Value>(initial));
  if (kind_ == Kind::kSum) return SumOutOfReach();
  if (stepper_.model() == Model::kBank) return OtherTotal();
  return std::nullopt;
}

// Transfers leave the sum of all balances as it is.
std::optional<std::uint32_t> Lookahead::OtherTotal() const {
  std::unordered_map<std::size_t, std::int64_t> totals;  // by the number of accounts
  for (std::uint32_t i = 0; i < operations_.size(); ++i) {
    const Operation& op = operations_[i];
    if (!op.is_read() || !IsShown(op)) continue;
    std::int64_t total = 0;
    const std::vector<Value> balances = values_.items(op.result);
    for (const Value pair : balances) total = Plus(total, values_.number(values_.item(pair, 1)));
    if (totals.try_emplace(balances.size(), total).first->second != total) return i;
  }
  return std::nullopt;
}

std::optional<std::uint32_t> Lookahead::ValueFromNowhere(Value initial) const {
  std::unordered_map<Value, Time> begun;
  begun[initial] = std::numeric_limits<Time>::min();
  for (const Operation& op : operations_) {
    if (op.only_observes()) continue;
    Time& first = begun.try_emplace(Made(values_, op), op.invoked).first->second;
    first = std::min(first, op.invoked);
  }
  for (std::uint32_t i = 0; i < operations_.size(); ++i) {
    const Operation& op = operations_[i];
    if (!op.is_read() || !IsShown(op)) continue;
    const auto made = begun.find(op.result);
    if (made == begun.end() || made->second > op.returned) return i;
  }
  return std::nullopt;
}

// A text begins and ends with something that was written.
std::optional<std::uint32_t> Lookahead::TextFromNowhere(Value initial) const {
  std::unordered_map<std::string_view, Time> begun;
  begun[values_.text(initial)] = std::numeric_limits<Time>::min();
  for (const Operation& op : operations_) {
    if (op.only_observes()) continue;
    Time& first = begun.try_emplace(values_.text(Made(values_, op)), op.invoked).first->second;
    first = std::min(first, op.invoked);
  }
  std::set<std::size_t> lengths;
  for (const auto& [piece, time] : begun) lengths.insert(piece.size());
  lengths.erase(0);
  if (lengths.size() > kMaxLengths) return std::nullopt;
  for (std::uint32_t i = 0; i < operations_.size(); ++i) {
    const Operation& op = operations_[i];
    const std::string_view text = values_.text(op.result);
    if (!IsShown(op) || text.empty()) continue;
    const auto is_written = [&](std::string_view piece) {
      const auto at = begun.find(piece);
      return at != begun.end() && at->second <= op.returned;
    };
    bool begins = false;
    bool ends = false;
    for (const std::size_t length : lengths) {
      if (length > text.size()) break;
      begins = begins || is_written(text.substr(0, length));
      ends = ends || is_written(text.substr(text.size() - length));
    }
    if (!begins || !ends) return i;
  }
  return std::nullopt;
}

// A sum shows all that had returned before it was asked for, and what it will of the rest that had
// begun when it came.
std::optional<std::uint32_t> Lookahead::SumOutOfReach() const {
  const auto initial = static_cast<std::int64_t>(stepper_.Initial());
  SumsByTime least;
  SumsByTime most;
  for (const Operation& op : operations_) {
    const std::int64_t amount = Amount(op);
    least.Add(op.invoked, std::min<std::int64_t>(amount, 0));
    most.Add(op.invoked, std::max<std::int64_t>(amount, 0));
  }
  SumsByTime certain_least;
  SumsByTime certain_most;
  for (const Operation& op : operations_) {
    if (op.returned == kNever) continue;
    const std::int64_t amount = Amount(op);
    certain_least.Add(op.returned, std::max<std::int64_t>(amount, 0));
    certain_most.Add(op.returned, std::min<std::int64_t>(amount, 0));
  }
  for (SumsByTime* sums : {&least, &most, &certain_least, &certain_most}) sums->Sort();
  for (std::uint32_t i = 0; i < operations_.size(); ++i) {
    const Operation& op = operations_[i];
    std::int64_t sum = 0;
    if (!IsShown(op) || !values_.AsNumber(op.result, sum)) continue;
    sum = Minus(sum, initial);
    if (sum < least.Until(op.returned) + certain_least.Until(op.invoked - 1) ||
        sum > most.Until(op.returned) + certain_most.Until(op.invoked - 1)) {
      return i;
    }
  }
  return std::nullopt;
}

bool Lookahead::CanHelp(const Operation& op, State next) const {
  if (kind_ == Kind::kText) {
    // What is replaced before it is seen need not have been. Answers that are under way then may
    // have seen it too.
    const std::uint32_t shown = NextShown(op);
    if (shown == Remaining::kEnd) return true;
    for (std::uint32_t event = remaining_.First();; event = remaining_.Next(event)) {
      const Operation& other = operations_[remaining_[event].operation];
      if (IsShown(other) &&
          values_.text(other.result).starts_with(values_.text(static_cast<Value>(next)))) {
        return true;
      }
      if (event == shown) return false;
    }
  }
  if (kind_ == Kind::kTransactions) return registers_->ShowWriteOf(op);
  if (op.function == Function::kEnqueue) return taken_.contains(op.value);
  if (kind_ != Kind::kRegister || unequal_ > 0) return true;
  const auto at = demands_.find(static_cast<Value>(next));
  return at != demands_.end() && at->second.waiting > 0;
}

bool Lookahead::MayLead(State state, const Operation& op, State next) const {
  switch (kind_) {
    case Kind::kRegister:
      return MayLeadRegister(static_cast<Value>(state), op, static_cast<Value>(next));
    case Kind::kText:
      return MayLeadText(op, static_cast<Value>(next));
    case Kind::kSum:
      return MayLeadSum(op, static_cast<std::int64_t>(next));
    case Kind::kQueue:
      return MayLeadQueue(static_cast<Value>(state), op);
    case Kind::kTransactions:
      return registers_->MayBecome(op, static_cast<Value>(next));
    case Kind::kNone:
      break;
  }
  return true;
}

// A value that nothing will make again must stay until all have read it.
bool Lookahead::MayLeadRegister(Value state, const Operation& op, Value next) const {
  const auto left = demands_.find(state);
  if (left != demands_.end() && left->second.sources == 0) {
    const int own = op.ok() && op.function == Function::kCas ? 1 : 0;
    if (left->second.waiting_answers > own) return false;
  }
  const auto made = demands_.find(next);
  if (made == demands_.end()) return true;
  const Demand& demand = made->second;
  if (demand.sources != 1 || demand.all_answers == 0 ||
      demand.waiting_answers != demand.all_answers) {
    return true;
  }
  // So nothing else may change it before the last of them begins.
  int looked_at = 0;
  for (std::uint32_t event = remaining_.First();
       event != Remaining::kEnd && event < demand.last_needed && looked_at < kHorizon;
       event = remaining_.Next(event), ++looked_at) {
    const Operation& other = operations_[remaining_[event].operation];
    if (remaining_[event].is_return && &other != &op && !other.only_observes()) return false;
  }
  return true;
}

// The return of the next answer that shows the state; Remaining::kEnd if there is none near.
std::uint32_t Lookahead::NextShown(const Operation& op) const {
  int looked_at = 0;
  for (std::uint32_t event = remaining_.First(); event != Remaining::kEnd && looked_at < kHorizon;
       event = remaining_.Next(event), ++looked_at) {
    const Operation& other = operations_[remaining_[event].operation];
    if (remaining_[event].is_return && &other != &op && IsShown(other)) return event;
  }
  return Remaining::kEnd;
}

// What is there only grows, until it is replaced.
bool Lookahead::MayLeadText(const Operation& op, Value next) const {
  const std::uint32_t shown = NextShown(op);
  if (shown == Remaining::kEnd) return true;
  const std::string_view result = values_.text(operations_[remaining_[shown].operation].result);
  if (result.starts_with(values_.text(next))) return true;
  const auto may_replace = [&](const Operation& other) {
    return &other != &op && !other.only_observes() && other.function != Function::kAppend &&
           result.starts_with(values_.text(Made(values_, other)));
  };
  for (std::uint32_t event = remaining_.First(); event != shown; event = remaining_.Next(event)) {
    if (may_replace(operations_[remaining_[event].operation])) return true;
  }
  for (std::size_t i = 0; i < unanswered_.classes(); ++i) {
    const Operation* other = unanswered_.Candidate(i, remaining_[shown].time);
    if (other != nullptr && may_replace(*other)) return true;
  }
  return false;
}

// What is taken before this element must be in the queue when it is put there.
bool Lookahead::MayLeadQueue(Value state, const Operation& op) const {
  if (op.function == Function::kDequeue) {
    // Without an answer, it can only help to take what no answer shows.
    return op.ok() || !taken_.contains(values_.item(state, 0));
  }
  const auto own = taken_.find(op.value);
  if (own == taken_.end() && (!op.ok() || some_taken_unknown_)) return op.ok();
  const std::uint32_t taken =
      own == taken_.end() ? Remaining::kEnd : remaining_.InvocationOf(own->second);
  std::vector<Value> queue = values_.items(state);
  std::sort(queue.begin(), queue.end());
  int looked_at = 0;
  for (std::uint32_t event = remaining_.First();
       event != Remaining::kEnd && (taken == Remaining::kEnd || event < taken) &&
       looked_at < kHorizon;
       event = remaining_.Next(event), ++looked_at) {
    const Operation& other = operations_[remaining_[event].operation];
    if (remaining_[event].is_return && other.function == Function::kDequeue &&
        other.result != kNil && !std::binary_search(queue.begin(), queue.end(), other.result)) {
      return false;
    }
  }
  return true;
}

std::int64_t Lookahead::Amount(const Operation& op) const {
  return op.is_read() ? 0 : Added(values_, op.value);
}

// The next sum shown must be within reach of what can be added by then.
bool Lookahead::MayLeadSum(const Operation& op, std::int64_t next) const {
  const std::uint32_t shown = NextShown(op);
  if (shown == Remaining::kEnd) return true;
  const Operation& answer = operations_[remaining_[shown].operation];
  std::int64_t sum = 0;
  if (!values_.AsNumber(answer.result, sum)) return true;
  std::int64_t least = next + Amount(answer);
  std::int64_t most = least;
  const auto may_add = [&](std::int64_t amount) { (amount < 0 ? least : most) += amount; };
  for (std::uint32_t event = remaining_.First(); event != shown; event = remaining_.Next(event)) {
    const Operation& other = operations_[remaining_[event].operation];
    if (!remaining_[event].is_return && &other != &op && &other != &answer) may_add(Amount(other));
  }
  for (std::size_t i = 0; i < unanswered_.classes(); ++i) {
    const Operation* other = unanswered_.Candidate(i, remaining_[shown].time);
    if (other == nullptr) continue;
    const auto left = static_cast<std::int64_t>(unanswered_.Left(i, remaining_[shown].time));
    may_add(Amount(*other) * left);
  }
  return least <= sum && sum <= most;
}

}  // namespace quorate::check
