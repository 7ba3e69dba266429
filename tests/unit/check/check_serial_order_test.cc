// Tests the search for a serial order of transactions: against all orders of small histories,
// against the general search on larger ones, and for linear work on long ones.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <format>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/check/check.h"
#include "jepsen/check/isolation/serial_order.h"
#include "tests/unit/check/all_orders.h"

namespace quorate::check::check_serial_order_test {
namespace {

// Ends a search that keeps running into deadlocks.
constexpr Budget kBudget = {.bytes = std::size_t{4} << 20};

struct Shape {
  std::size_t transactions = 0;
  std::size_t clients = 0;
  std::size_t keys = 0;  // at a time
  std::size_t writes_per_key = 32;
  std::size_t list_percent = 0;  // of the keys
  std::size_t unanswered_percent = 0;
  std::size_t wrong_percent = 0;     // of the reads
  std::size_t repeated_percent = 0;  // of the writes
};

// Each transaction takes effect within its call, except that an unanswered one may do so later or
// never. The history is valid unless the shape has wrong reads.
class RandomTransactions {
 public:
  RandomTransactions(const Shape& shape, std::mt19937_64& random) : shape_(shape), random_(random) {
    history_.format = Format::kEvents;
    history_.model = Model::kMultiRegister;
    for (std::size_t i = 0; i < shape.keys; ++i) keys_.push_back(NewKey());
  }

  History Make() {
    std::vector<Time> idle_since(shape_.clients);
    std::vector<std::pair<Time, std::size_t>> effects;
    for (std::size_t i = 0; i < shape_.transactions; ++i) {
      Time& idle = *std::ranges::min_element(idle_since);
      const std::size_t duration = 1 + Below(40);
      Operation& op = history_.operations.emplace_back();
      op.number = i;
      op.function = Function::kTransaction;
      op.invoked = idle + static_cast<Time>(Below(3));
      idle = op.invoked + static_cast<Time>(duration);
      op.has_result = !Chance(shape_.unanswered_percent);
      op.outcome = op.has_result ? Outcome::kOk : Outcome::kInfo;
      op.returned = op.has_result ? idle : kNever;
      effects.emplace_back(op.invoked + static_cast<Time>(Below(op.ok() ? duration + 1 : 80)), i);
    }
    std::ranges::shuffle(effects, random_);
    std::ranges::stable_sort(effects, {}, &std::pair<Time, std::size_t>::first);
    for (const auto& [time, at] : effects) Execute(history_.operations[at]);
    return std::move(history_);
  }

 private:
  struct Key {
    Value name = kNil;
    bool is_list = false;
    std::size_t writes = 0;
    std::vector<Value> versions = {kNil};
  };

  std::size_t Below(std::size_t limit) { return random_() % limit; }
  bool Chance(std::size_t percent) { return Below(100) < percent; }
  Value Number(std::size_t number) {
    return history_.values.Number(static_cast<std::int64_t>(number));
  }
  Key NewKey() { return {.name = Number(next_key_++), .is_list = Chance(shape_.list_percent)}; }
  Value Step(const char* name, const Key& key, Value value) {
    return history_.values.List({history_.values.Text(name), key.name, value});
  }

  void Execute(Operation& op) {
    const bool commits = op.ok() || Chance(50);
    std::vector<Value> steps(1 + Below(4));
    for (Value& step : steps) {
      Key& key = keys_[Below(keys_.size())];
      step = Chance(50) ? Step(":r", key, op.ok() ? Read(key) : kNil) : Write(key, commits);
      if (key.writes == shape_.writes_per_key) key = NewKey();
    }
    op.value = op.result = history_.values.List(steps);
  }

  Value Read(const Key& key) {
    if (!Chance(shape_.wrong_percent)) return key.versions.back();
    std::vector<Value> list = history_.values.items(key.versions.back());
    if (!list.empty() && Chance(25)) {
      list[Below(list.size())] = Number(1 + Below(key.writes));
      return history_.values.List(list);
    }
    if (!key.is_list && Chance(25)) return Number(key.writes + 1);
    const std::size_t age = Below(std::min<std::size_t>(key.versions.size(), 3));
    return key.versions[key.versions.size() - 1 - age];
  }

  // A repeated write also overwrites a list now and then.
  Value Write(Key& key, bool commits) {
    ++key.writes;
    const bool repeats = Chance(shape_.repeated_percent);
    const Value value = Number(repeats ? 1 : key.writes);
    const bool appends = key.is_list && !(repeats && Chance(25));
    std::vector<Value> list = history_.values.items(key.versions.back());
    list.push_back(value);
    if (commits) key.versions.push_back(appends ? history_.values.List(list) : value);
    return Step(appends ? ":append" : ":w", key, value);
  }

  const Shape shape_;
  std::mt19937_64& random_;
  History history_;
  std::vector<Key> keys_;
  std::size_t next_key_ = 0;
};

bool HasOrder(History& history, const std::vector<Operation>& operations) {
  Stepper stepper(history);
  return AllOrders(operations, stepper).Exists(stepper.Initial());
}

// The other transactions stay without their replies, because almost any set would be invalid
// without the sources of its reads.
std::vector<Operation> WithOnlyTheRepliesOf(const History& history, const OrderConflict& conflict) {
  std::vector<Operation> operations = history.operations;
  for (std::uint32_t at = 0; at < operations.size(); ++at) {
    if (std::ranges::contains(conflict.transactions, at)) continue;
    operations[at].outcome = Outcome::kInfo;
    operations[at].returned = kNever;
  }
  return operations;
}

TEST(SerialOrder, AgreesWithAllOrders) {
  std::mt19937_64 random(3);
  int valid = 0;
  int invalid = 0;
  for (std::size_t i = 0; i < 4000; ++i) {
    const Shape shape = {.transactions = 2 + random() % 5,
                         .clients = 2 + random() % 4,
                         .keys = 1 + random() % 3,
                         .writes_per_key = 3 + random() % 8,
                         .list_percent = i % 3 * 50,
                         .unanswered_percent = 15,
                         .wrong_percent = 35,
                         .repeated_percent = i % 4 == 0 ? 20U : 0U};
    History history = RandomTransactions(shape, random).Make();
    const auto found = FindSerialOrder(history, history.operations, kBudget);
    if (!found) {
      ASSERT_GT(shape.repeated_percent, 0U) << "history " << i;
      continue;
    }
    const bool expected = HasOrder(history, history.operations);
    ASSERT_EQ(found->verdict, expected ? Verdict::kValid : Verdict::kInvalid) << "history " << i;
    ++(expected ? valid : invalid);
    if (expected) continue;
    ASSERT_FALSE(HasOrder(history, WithOnlyTheRepliesOf(history, found->conflict)))
        << "history " << i << ": " << found->conflict.sentence;
  }
  EXPECT_GT(valid, 1000);
  EXPECT_GT(invalid, 1000);
}

// Deadlocks that depend on earlier ones need more transactions than AllOrders can try.
TEST(SerialOrder, AgreesWithTheGeneralSearchAfterDeadlocks) {
  std::mt19937_64 random(5);
  int valid = 0;
  int invalid = 0;
  for (std::size_t i = 0; i < 20'000 && std::min(valid, invalid) < 40; ++i) {
    const Shape shape = {
        .transactions = 12, .clients = 6, .keys = 3, .unanswered_percent = 5, .wrong_percent = 15};
    History history = RandomTransactions(shape, random).Make();
    const auto found = FindSerialOrder(history, history.operations, kBudget);
    ASSERT_TRUE(found) << "history " << i;
    if (found->deadlocks < 3) continue;
    Stepper stepper(history);
    ASSERT_EQ(found->verdict, Linearize(stepper, history.values, history.operations, {}).verdict)
        << "history " << i;
    ++(found->verdict == Verdict::kValid ? valid : invalid);
  }
  EXPECT_GE(std::min(valid, invalid), 40);
}

// With this much concurrency, a transaction often has several ways to avoid a deadlock.
TEST(SerialOrder, AcceptsValidHistoriesOfManyClients) {
  std::mt19937_64 random(6);
  for (int i = 0; i < 40; ++i) {
    History history =
        RandomTransactions({.transactions = 500, .clients = 200, .keys = 20}, random).Make();
    const auto found = FindSerialOrder(history, history.operations, kBudget);
    ASSERT_TRUE(found) << "history " << i;
    ASSERT_EQ(found->verdict, Verdict::kValid) << "history " << i;
  }
}

TEST(SerialOrder, PlacesEachTransactionOfALongHistoryAFewTimes) {
  std::mt19937_64 random(7);
  for (const std::size_t list_percent : {0U, 100U}) {
    for (const auto& [clients, keys] : {std::pair(10U, 10U), {30, 1}, {50, 30}, {10, 1000}}) {
      SCOPED_TRACE(std::format("{} clients, {} keys, {} % lists", clients, keys, list_percent));
      const Shape shape = {.transactions = 3000,
                           .clients = clients,
                           .keys = keys,
                           .list_percent = list_percent,
                           .unanswered_percent = 5};
      History history = RandomTransactions(shape, random).Make();
      const auto found = FindSerialOrder(history, history.operations, kBudget);
      ASSERT_TRUE(found);
      EXPECT_EQ(found->verdict, Verdict::kValid);
      EXPECT_LE(found->placements, shape.transactions * (list_percent == 0 ? 10 : 1));
    }
  }
}

TEST(SerialOrder, IsUnknownWhenTheBudgetEnds) {
  std::mt19937_64 random(9);
  History history =
      RandomTransactions({.transactions = 1000, .clients = 30, .keys = 10}, random).Make();
  for (const Budget& budget : {Budget{.deadline = {}}, Budget{.bytes = 0}}) {
    const auto found = FindSerialOrder(history, history.operations, budget);
    ASSERT_TRUE(found);
    EXPECT_EQ(found->verdict, Verdict::kUnknown);
  }
}

// Checks transactions that ran one after the other. The nth begins on line 2n - 1.
Report CheckInTurn(const std::vector<std::string>& transactions) {
  std::string text;
  for (const std::string& steps : transactions) {
    for (const char* type : {"invoke", "ok"}) {
      text += std::format("{{:process 0 :type :{} :f :txn :value [{}]}}\n", type, steps);
    }
  }
  ByteStream stream(text);
  ReadResult result = ReadStream(stream, "file", {});
  return Check(std::get<History>(result), {});
}

// Blind writes give the dependency graph no cycle.
TEST(SerialOrder, ShowsAStaleReadInALongHistoryWithThreeTransactions) {
  std::vector<std::string> transactions;
  for (int i = 1; i <= 1000; ++i) transactions.push_back(std::format("[:w {} {}]", i % 100, i));
  transactions.emplace_back("[:r 0 900]");
  const Report report = CheckInTurn(transactions);
  ASSERT_EQ(report.violations.size(), 1U);
  EXPECT_EQ(report.violations[0].operations, (std::vector<std::uint64_t>{2001, 1799, 1999}));
  EXPECT_TRUE(report.violations[0].sentence.ends_with(
      "it conflicts with transaction of line 1799 and transaction of line 1999 (3 of 1001 "
      "operations are enough to show this)"))
      << report.violations[0].sentence;
}

TEST(SerialOrder, ExplainsAReadWithoutASource) {
  const std::pair<std::vector<std::string>, std::string> cases[] = {
      {{"[:w 1 1] [:r 1 2]"}, "read 1 as 2, which contradicts its own write"},
      {{"[:w 1 1]", "[:r 1 2]"}, "read 1 as 2, which no other transaction committed"},
      {{"[:append 1 1] [:r 1 []]"}, "which does not end with its own appends"},
      {{"[:append 1 1] [:r 1 #{1}]"}, "which is not a list"},
      {{"[:append 1 1]", "[:r 1 [1 2]]"}, "has 2 where no transaction can have appended it"},
      {{"[:append 1 1]", "[:r 1 [1 1]]"}, "repeats or splits the appends of transaction of line 1"},
      {{"[:append 1 1]", "[:append 1 2]", "[:r 1 [1 2]]", "[:r 1 [2 1]]"},
       "read 1 as [2 1], which contradicts the order that transaction of line 5 read"},
  };
  for (const auto& [transactions, ending] : cases) {
    const Report report = CheckInTurn(transactions);
    ASSERT_EQ(report.violations.size(), 1U) << ending;
    EXPECT_TRUE(report.violations[0].sentence.ends_with(ending)) << report.violations[0].sentence;
  }
}

TEST(SerialOrder, LeavesRepeatedValuesToTheGeneralSearch) {
  EXPECT_EQ(CheckInTurn({"[:w 1 1]", "[:w 1 2]", "[:w 1 1]", "[:r 1 1]"}).verdict(),
            Verdict::kValid);
  EXPECT_EQ(CheckInTurn({"[:w 1 1]", "[:w 1 1]", "[:w 1 2]", "[:r 1 1]"}).verdict(),
            Verdict::kInvalid);
}

}  // namespace
}  // namespace quorate::check::check_serial_order_test
