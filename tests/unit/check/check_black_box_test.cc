// The search for an order: against trying all orders, and against histories with known verdicts.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "jepsen/check/check.h"
#include "jepsen/check/linearizability/stepper.h"
#include "tests/unit/check/all_orders.h"

namespace quorate::check::check_black_box_test {
namespace {

// What a client might have seen, or not, of few values: so that about half of all histories are
// possible.
class RandomHistory {
 public:
  RandomHistory(Model model, std::mt19937_64& random) : random_(random) {
    history_.format = Format::kEvents;
    history_.model = model;
    if (model == Model::kRegister) history_.initial = NumberOrNil();
    if (model == Model::kKv) history_.initial = history_.values.Text("");
  }

  History Make(std::size_t count) {
    for (std::uint64_t number = 0; number < count; ++number) Add(number);
    return std::move(history_);
  }

 private:
  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  Value Number() { return history_.values.Number(static_cast<std::int64_t>(Below(3))); }
  Value NumberOrNil() { return Below(4) == 0 ? kNil : Number(); }
  Value Text() {
    static constexpr const char* kTexts[] = {"", "a", "b", "c", "ab", "ac", "ca", "abc", "cab"};
    return history_.values.Text(kTexts[Below(9)]);
  }
  Value Subset() {
    std::vector<Value> items;
    for (std::int64_t i = 0; i < 3; ++i) {
      if (Below(2) == 0) items.push_back(history_.values.Number(i));
    }
    return history_.values.List(items);
  }

  // Mostly on lists, which are written over now and then.
  Value Part() {
    const Value key = history_.values.Number(static_cast<std::int64_t>(Below(2)));
    const auto part = [&](const char* name, Value value) {
      return history_.values.List({history_.values.Text(name), key, value});
    };
    if (Below(12) == 0) return part(":w", Number());
    if (Below(2) == 0) return part(":append", Number());
    std::vector<Value> list(Below(3));
    for (Value& element : list) element = Number();
    return part(":r", history_.values.List(list));
  }

  void Add(std::uint64_t number) {
    Operation op;
    op.number = number;
    op.invoked = static_cast<Time>(Below(12));
    op.returned = op.invoked + static_cast<Time>(Below(6));
    op.outcome = Outcome::kOk;
    Fill(op);
    if (!op.is_read() && !op.compared_unequal && Below(3) == 0) {
      op.outcome = Outcome::kInfo;
      op.returned = kNever;
      op.has_result = false;
    }
    history_.operations.push_back(op);
  }

  void Fill(Operation& op) {
    const bool observes = Below(2) == 0;
    op.has_result = observes;
    switch (history_.model) {
      case Model::kRegister:
        if (observes) return Set(op, Function::kRead, kNil, NumberOrNil());
        if (Below(6) == 0) return Set(op, Function::kDelete, kNil, kNil);
        if (Below(2) == 0) return Set(op, Function::kWrite, Number(), kNil);
        Set(op, Function::kCas, history_.values.List({NumberOrNil(), Number()}), kNil);
        op.compared_unequal = Below(3) == 0;
        if (op.compared_unequal) op.outcome = Outcome::kFail;
        return;
      case Model::kCounter:
        if (observes) return Set(op, Function::kRead, kNil, Number());
        return Set(op, Function::kAdd,
                   history_.values.Number(static_cast<std::int64_t>(Below(4)) - 1), kNil);
      case Model::kMultiRegister:
        op.has_result = Below(4) != 0;
        return Set(
            op, Function::kTransaction,
            Below(2) == 0 ? history_.values.List({Part()}) : history_.values.List({Part(), Part()}),
            kNil);
      case Model::kSet:
        return observes ? Set(op, Function::kRead, kNil, Subset())
                        : Set(op, Function::kAdd, Number(), kNil);
      case Model::kQueue:
        return observes ? Set(op, Function::kDequeue, kNil, Below(9) == 0 ? kNil : Number())
                        : Set(op, Function::kEnqueue, Number(), kNil);
      case Model::kFifoQueue: {
        const Value next = history_.values.Number(next_++);
        return observes ? Set(op, Function::kDequeue, kNil, Below(9) == 0 ? kNil : Number())
                        : Set(op, Function::kEnqueue, Below(9) == 0 ? Number() : next, kNil);
      }
      default:
        if (observes) return Set(op, Function::kRead, kNil, Text());
        const bool replaces = history_.model == Model::kKv && Below(3) == 0;
        return Set(op, replaces ? Function::kWrite : Function::kAppend,
                   history_.values.Text(std::string(1, static_cast<char>('a' + Below(3)))), kNil);
    }
  }

  static void Set(Operation& op, Function function, Value value, Value result) {
    op.function = function;
    op.value = value;
    op.result = result;
  }

  std::mt19937_64& random_;
  History history_;
  std::int64_t next_ = 0;
};

class AgainstAllOrders : public testing::TestWithParam<Model> {};

TEST_P(AgainstAllOrders, Agrees) {
  std::mt19937_64 random(7);
  int valid = 0;
  int invalid = 0;
  for (int i = 0; i < 6000; ++i) {
    History history = RandomHistory(GetParam(), random).Make(2 + random() % 6);
    Stepper stepper(history);
    const bool expected = AllOrders(history.operations, stepper).Exists(stepper.Initial());
    // Check() uses the general search only for some transactions.
    if (GetParam() == Model::kMultiRegister) {
      ASSERT_EQ(Linearize(stepper, history.values, history.operations, Budget{}).verdict,
                expected ? Verdict::kValid : Verdict::kInvalid)
          << "history " << i;
    }
    const Report report = Check(history, {});
    ASSERT_EQ(report.checkers.front().verdict, expected ? Verdict::kValid : Verdict::kInvalid)
        << "history " << i;
    const bool any_success = std::ranges::any_of(history.operations, &Operation::ok);
    const Verdict if_legal = any_success ? Verdict::kValid : Verdict::kUnknown;
    ASSERT_EQ(report.verdict(), expected ? if_legal : Verdict::kInvalid) << "history " << i;
    ++(expected ? valid : invalid);
    if (expected) continue;
    // What is named suffices: without the others it is impossible too. Of a set's additions only
    // those that matter are named, but its reads show all.
    ASSERT_EQ(report.violations.size(), 1U);
    if (GetParam() == Model::kSet) continue;
    std::vector<Operation> named;
    for (const std::uint64_t number : report.violations[0].operations) {
      named.push_back(history.operations[number]);
    }
    ASSERT_FALSE(AllOrders(named, stepper).Exists(stepper.Initial()))
        << "history " << i << ": " << report.violations[0].sentence;
  }
  EXPECT_GT(valid, 500);
  EXPECT_GT(invalid, 500);
}

INSTANTIATE_TEST_SUITE_P(Models, AgainstAllOrders,
                         testing::Values(Model::kRegister, Model::kAppend, Model::kKv,
                                         Model::kCounter, Model::kSet, Model::kQueue,
                                         Model::kFifoQueue, Model::kMultiRegister),
                         [](const auto& model) {
                           std::string name(Name(model.param));
                           std::erase(name, '-');
                           return name;
                         });

Verdict VerdictOf(std::string_view text, const CheckOptions& options = {}) {
  ByteStream stream(text);
  ReadResult result = ReadStream(stream, "file", options.read);
  if (auto* history = std::get_if<History>(&result)) return Check(*history, options).verdict();
  ADD_FAILURE() << std::get<ReadError>(result).Show();
  return Verdict::kUnknown;
}

std::string Event(int process, const std::string& type, const std::string& f,
                  const std::string& value) {
  return "{:process " + std::to_string(process) + ", :type :" + type + ", :f :" + f + ", :value " +
         value + "}\n";
}

std::string Done(int process, const std::string& f, const std::string& value,
                 const std::string& result) {
  return Event(process, "invoke", f, value) + Event(process, "ok", f, result);
}

TEST(Models, TellValidFromInvalid) {
  struct Case {
    const char* name;
    std::string valid;
    std::string invalid;
  };
  const Case cases[] = {
      {"counter", Done(0, "add", "2", "2") + Done(0, "read", "nil", "2"),
       Done(0, "add", "2", "2") + Done(0, "read", "nil", "3")},
      {"set", Done(0, "add", "2", "2") + Done(0, "read", "nil", "[2]"),
       Done(0, "add", "2", "2") + Done(0, "read", "nil", "[]")},
      {"lock", Done(0, "acquire", "nil", "nil") + Done(0, "release", "nil", "nil"),
       Done(0, "acquire", "nil", "nil") + Done(1, "acquire", "nil", "nil")},
      {"bank",
       Done(0, "read", "nil", "{\"a\" 5, \"b\" 5}") +
           Done(0, "transfer", "[\"a\" \"b\" 2]", "nil") +
           Done(0, "read", "nil", "{\"a\" 3, \"b\" 7}"),
       Done(0, "read", "nil", "{\"a\" 5, \"b\" 5}") +
           Done(0, "transfer", "[\"a\" \"b\" 2]", "nil") +
           Done(0, "read", "nil", "{\"a\" 5, \"b\" 7}")},
      {"multi-register",
       Done(0, "txn", "[[:write :x 1]]", "[[:write :x 1]]") +
           Done(0, "txn", "[[:read :x nil] [:read :y nil]]", "[[:read :x 1] [:read :y 0]]"),
       Done(0, "txn", "[[:write :x 1]]", "[[:write :x 1]]") +
           Done(0, "txn", "[[:read :x nil] [:read :y nil]]", "[[:read :x 1] [:read :y 2]]")},
      {"queue",
       Done(0, "enqueue", "1", "1") + Event(1, "invoke", "dequeue", "nil") +
           Event(1, "info", "dequeue", "nil") + Done(0, "dequeue", "nil", "nil"),
       Done(0, "enqueue", "1", "1") + Done(0, "dequeue", "nil", "nil")},
      {"register", Done(0, "cas", "[0 1]", "[0 1]") + Done(0, "read", "nil", "1"),
       Done(0, "cas", "[0 1]", "[0 1]") + Done(0, "read", "nil", "0")},
      {"register", Done(0, "cas", "[nil 1]", "[nil 1]") + Done(0, "read", "nil", "1"),
       Done(0, "cas", "[nil 1]", "[nil 1]") + Done(0, "cas", "[nil 2]", "[nil 2]")},
  };
  for (const Case& test : cases) {
    CheckOptions options;
    options.read.model = ModelNamed(test.name);
    EXPECT_EQ(VerdictOf(test.valid, options), Verdict::kValid) << test.name;
    EXPECT_EQ(VerdictOf(test.invalid, options), Verdict::kInvalid) << test.name;
  }
}

TEST(Independent, KeysAreSearchedByThemselves) {
  const auto tuple = [](const char* value) {
    return std::string("#jepsen.independent/tuple [1 ") + value + ']';
  };
  const std::string write = Done(0, "write", tuple("5"), tuple("5"));
  EXPECT_EQ(VerdictOf(write + Done(0, "read", "#jepsen.independent/tuple [2 nil]",
                                   "#jepsen.independent/tuple [2 0]")),
            Verdict::kValid);
  EXPECT_EQ(VerdictOf(write + Done(0, "read", tuple("nil"), tuple("0"))), Verdict::kInvalid);
}

TEST(Budget, EndsInUnknown) {
  // Any subset of these may have been added, and none has an odd sum.
  std::string text;
  for (int i = 0; i < 24; ++i) text += Event(i, "invoke", "add", std::to_string(2 << i));
  text += Done(100, "read", "nil", "9999999");
  CheckOptions options;
  options.read.model = Model::kCounter;
  options.time_limit = std::chrono::milliseconds(50);
  EXPECT_EQ(VerdictOf(text, options), Verdict::kUnknown);
}

// The sums of key 1 take for ever; what is wrong with key 2 is plain.
TEST(Budget, AHardObjectDoesNotHideAnother) {
  const auto of_key = [](int key, const std::string& value) {
    return "#jepsen.independent/tuple [" + std::to_string(key) + ' ' + value + ']';
  };
  std::string text;
  for (int i = 0; i < 24; ++i) {
    text += Event(i, "invoke", "add", of_key(1, std::to_string(2 << i)));
  }
  text += Done(100, "read", of_key(1, "nil"), of_key(1, "9999999"));
  text += Done(100, "read", of_key(2, "nil"), of_key(2, "1"));
  CheckOptions options;
  options.time_limit = std::chrono::minutes(10);  // over 10 s of CPU time on a busy machine too
  const auto begun = CpuTime();
  EXPECT_EQ(VerdictOf(text, options), Verdict::kInvalid);
  EXPECT_LT(CpuTime() - begun, std::chrono::seconds(10));
}

TEST(Unanswered, ManyAlikeAreNoTrouble) {
  std::string text;
  for (int i = 0; i < 200; ++i) text += Event(i, "invoke", "write", std::to_string(i % 4));
  for (int i = 0; i < 50; ++i) text += Done(1000, "read", "nil", std::to_string(i % 4));
  const std::string stale = text + Done(1000, "read", "nil", "9");
  EXPECT_EQ(VerdictOf(text), Verdict::kValid);
  EXPECT_EQ(VerdictOf(stale), Verdict::kInvalid);
}

// Of what has no answer, only that matters which an answer shows.
TEST(Unanswered, NeedNotBeTriedUnlessSeen) {
  std::string transactions;
  std::string transfers = Done(99, "read", "nil", "{0 100, 1 100}");
  std::string queue;
  for (int i = 0; i < 40; ++i) {
    const std::string number = std::to_string(i);
    transactions += Event(i, "invoke", "txn", "[[:append " + number + " 1]]");
    transfers += Event(i, "invoke", "transfer", "[0 1 " + std::to_string(i + 1) + "]");
    queue += Event(i, "invoke", "enqueue", number);
  }
  const std::string seen = Done(99, "txn", "[[:r 7 nil] [:r 8 nil]]", "[[:r 7 [1]] [:r 8 nil]]");
  EXPECT_EQ(VerdictOf(transactions + seen), Verdict::kValid);
  EXPECT_EQ(VerdictOf(transactions + seen + Done(99, "txn", "[[:r 7 nil]]", "[[:r 7 nil]]")),
            Verdict::kInvalid);
  EXPECT_EQ(VerdictOf(transfers + Done(99, "read", "nil", "{0 100, 1 101}")), Verdict::kInvalid);
  EXPECT_EQ(VerdictOf(queue + Done(99, "dequeue", "nil", "nil")), Verdict::kValid);
}

// What one answer has replaced, another that was under way may still have seen.
TEST(Unanswered, MayBeSeenByWhoeverWasThere) {
  const auto put = [](const char* type, const char* value) {
    return Event(value[1] == 'a' ? 0 : 3, type, "put", value);
  };
  EXPECT_EQ(VerdictOf(put("invoke", "\"a\"") + Event(1, "invoke", "get", "nil") +
                      Event(2, "invoke", "get", "nil") + put("invoke", "\"b\"") +
                      Event(2, "ok", "get", "\"b\"") + put("ok", "\"b\"") +
                      Event(1, "ok", "get", "\"a\"") + Done(2, "get", "nil", "\"b\"")),
            Verdict::kValid);
}

TEST(Violation, AValueFromNowhereNeedsNoSearch) {
  // All concurrent: to try all orders would take for ever.
  std::string text;
  for (int i = 0; i < 60; ++i) text += Event(i, "invoke", "write", std::to_string(i));
  for (int i = 60; i < 120; ++i) text += Event(i, "invoke", "read", "nil");
  for (int i = 0; i < 60; ++i) text += Event(i, "ok", "write", std::to_string(i));
  for (int i = 60; i < 120; ++i) text += Event(i, "ok", "read", std::to_string(i == 100 ? 777 : 5));
  EXPECT_EQ(VerdictOf(text), Verdict::kInvalid);
}

TEST(Violation, IsTheSmallestPart) {
  std::string text;
  for (int i = 0; i < 300; ++i) {
    text += Done(0, "write", std::to_string(i), std::to_string(i));
    text += Done(1, "read", "nil", std::to_string(i));
  }
  text += Done(1, "read", "nil", "7");
  ByteStream stream(text);
  ReadResult result = ReadStream(stream, "file", {});
  const Report report = Check(std::get<History>(result), {});
  ASSERT_EQ(report.violations.size(), 1U);
  // The write of 7, one that replaced it, and the read of 7.
  EXPECT_LE(report.violations[0].operations.size(), 3U);
  EXPECT_NE(report.violations[0].sentence.find("returned 7"), std::string::npos)
      << report.violations[0].sentence;
}

}  // namespace
}  // namespace quorate::check::check_black_box_test
