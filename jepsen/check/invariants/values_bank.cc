// Bank: the sum is constant, nobody is in debt, and balances are what transfers made them.
#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

// Transfers of unknown outcome of which all subsets are tried; beyond, only the sum is checked.
constexpr std::size_t kMaxUnknown = 14;
// Sets of them that are kept as possibly executed; beyond, all may still come.
constexpr std::size_t kMaxExecuted = 64;

using Balances = std::map<std::string, std::int64_t>;
using Executed = std::set<Position>;

class Bank {
 public:
  Bank(const Index& index, Findings& findings)
      : index_(index), history_(index.history()), findings_(findings) {}

  void Check() {
    const Timed timed(findings_, "bank");
    for (Position i = 0; i < history_.operations.size(); ++i) {
      const Operation& op = history_.operations[i];
      const bool placed = ShownIndex(op) != kAbsent;
      if (op.function != Function::kTransfer || op.outcome == Outcome::kFail) continue;
      if (!op.ok() || !placed) unknown_.push_back(i);
    }
    std::vector<Position> reads;
    for (Position i = 0; i < history_.operations.size(); ++i) {
      const Operation& op = history_.operations[i];
      if (!op.ok() || !op.is_read() || !op.has_result) continue;
      CheckSum(i);
      if (op.certificate.index != kAbsent) reads.push_back(i);
    }
    std::stable_sort(reads.begin(), reads.end(), [&](Position a, Position b) {
      return Op(a).certificate.index < Op(b).certificate.index;
    });
    for (const Position at : reads) {
      Replay(at);
      ForgetImpossible();
    }
    Transfer(kAbsent);
    CheckerResult& row = findings_.Row("bank");
    row.checked += reads.size();
    row.detail = "constant total, no negative balance, balances match a replay";
    if (skipped_ > 0) {
      row.detail += " (" + std::to_string(skipped_) +
                    " reads checked by total only: too many transfers with an unknown outcome)";
      findings_.AddCaveat("some reads were checked only by their total",
                          ": too many transfers had an unknown outcome");
    }
  }

 private:
  const Operation& Op(Position position) const { return index_.operation(position); }

  Balances Read(const Operation& read) const {
    Balances balances;
    for (const Value pair : history_.values.items(read.result)) {
      std::int64_t balance = 0;
      history_.values.AsNumber(history_.values.item(pair, 1), balance);
      balances[PlainText(history_.values, history_.values.item(pair, 0))] = balance;
    }
    return balances;
  }

  void CheckSum(Position at) {
    const Operation& read = Op(at);
    std::int64_t sum = 0;
    for (const auto& [account, balance] : Read(read)) {
      sum = Plus(sum, balance);
      if (balance >= 0) continue;
      findings_.Violated("bank", {at}, [&, account = account, balance = balance] {
        return Called(history_, read) + " found account " + account + " at " +
               std::to_string(balance);
      });
    }
    if (!total_) total_ = history_.total.value_or(sum);
    if (sum == *total_) return;
    findings_.Violated("bank", {at}, [&] {
      return Called(history_, read) + " found a total of " + std::to_string(sum) +
             " across all accounts, expected " + std::to_string(*total_);
    });
  }

  // `from` and `to`: which parts of [from, to, amount]; the other way round takes it back.
  void Apply(const Operation& transfer, std::size_t from = 0, std::size_t to = 1) {
    const ValueTable& values = history_.values;
    std::int64_t amount = 0;
    values.AsNumber(values.item(transfer.value, 2), amount);
    std::int64_t& source = expected_[PlainText(values, values.item(transfer.value, from))];
    source = Minus(source, amount);
    std::int64_t& target = expected_[PlainText(values, values.item(transfer.value, to))];
    target = Plus(target, amount);
  }

  // What was acknowledged up to an index.
  void Transfer(std::uint64_t index) {
    for (; next_ < index_.writes().size() && index_.writes()[next_].index <= index; ++next_) {
      const Position at = index_.writes()[next_].operation;
      if (Op(at).function != Function::kTransfer) continue;
      Apply(Op(at));
      for (const std::size_t account : {0, 1}) {
        changed_[history_.values.item(Op(at).value, account)] = index_.writes()[next_].index;
      }
      const std::string source = PlainText(history_.values, history_.values.item(Op(at).value, 0));
      if (!known_ || !unknown_.empty() || expected_[source] >= 0) continue;
      findings_.Violated("bank", {at}, [&] {
        return Describe(history_, Op(at)) + ", and left account " + source + " at " +
               std::to_string(expected_[source]);
      });
    }
  }

  // Reads come by index.
  void Replay(Position at) {
    const Operation& read = Op(at);
    const std::uint64_t index = read.certificate.index;
    Transfer(index);
    const Balances found = Read(read);
    if (!known_) {  // the first read says what there was
      expected_ = found;
      known_ = true;
      return;
    }
    if (Matches(found)) return;
    std::vector<Position> begun;
    for (const Position transfer : unknown_) {
      if (Op(transfer).invoked <= index_.SightOf(index).at) begun.push_back(transfer);
    }
    const bool tried = FindExecuted(found, begun);
    if (!tried) ++skipped_;
    if (tried && executed_.empty()) {
      findings_.Violated("bank", {at}, [&] { return Wrong(read, found); });
    }
    if (executed_.empty() || executed_.size() > kMaxExecuted) executed_ = {{}};
    expected_ = found;
  }

  // A transfer whose source has changed since what it asked for was executed before that, or never.
  void ForgetImpossible() {
    std::erase_if(unknown_, [this](Position at) {
      const auto changed = changed_.find(history_.values.item(Op(at).value, 0));
      return changed != changed_.end() && changed->second > Op(at).if_revision;
    });
  }

  // Which transfers of unknown outcome can have been executed by now: often several sets of them
  // explain the same balances, and only later reads tell which it was. False if there are too many
  // to try.
  bool FindExecuted(const Balances& found, const std::vector<Position>& begun) {
    const std::set<Executed> before = std::exchange(executed_, {});
    for (const Executed& executed : before) {
      std::vector<Position> open;
      std::set_difference(begun.begin(), begun.end(), executed.begin(), executed.end(),
                          std::back_inserter(open));
      if (open.size() > kMaxUnknown) {
        executed_.clear();
        return false;
      }
      Executed more = executed;
      Explain(found, open, 0, more);
    }
    return true;
  }

  bool Matches(const Balances& found) const {
    return std::all_of(found.begin(), found.end(), [&](const auto& account) {
      const auto expected = expected_.find(account.first);
      return expected != expected_.end() && expected->second == account.second;
    });
  }

  // Adds to executed_ what explains the balances. What is more than needed is left for later.
  void Explain(const Balances& found, const std::vector<Position>& open, std::size_t from,
               Executed& executed) {
    if (Matches(found)) {
      executed_.insert(executed);
      return;
    }
    if (from == open.size() || executed_.size() > kMaxExecuted) return;
    Explain(found, open, from + 1, executed);
    Apply(Op(open[from]));
    const auto added = executed.insert(open[from]).first;
    Explain(found, open, from + 1, executed);
    executed.erase(added);
    Apply(Op(open[from]), 1, 0);
  }

  std::string Wrong(const Operation& read, const Balances& found) const {
    for (const auto& [account, balance] : found) {
      const auto expected = expected_.find(account);
      if (expected != expected_.end() && expected->second == balance) continue;
      return Called(history_, read) + " at index " + std::to_string(read.certificate.index) +
             " found account " + account + " at " + std::to_string(balance) +
             ", but the transfers up to that index leave " +
             std::to_string(expected == expected_.end() ? 0 : expected->second);
    }
    return Called(history_, read) + " is wrong";
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  std::vector<Position> unknown_;       // transfers without an outcome or a place
  std::set<Executed> executed_ = {{}};  // of them, by what was read so far: one of these
  std::optional<std::int64_t> total_;
  Balances expected_;
  std::map<Value, std::uint64_t> changed_;  // by account: the index of its last known transfer
  bool known_ = false;
  std::size_t next_ = 0;
  std::uint64_t skipped_ = 0;
};

}  // namespace

void CheckBank(const Index& index, Findings& findings) {
  Bank(index, findings).Check();
}

}  // namespace quorate::check
