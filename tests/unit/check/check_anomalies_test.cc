// Tests that each transaction anomaly is found and named, and that none is reported for a valid
// history.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/check/check.h"
#include "jepsen/check/isolation/anomalies.h"
#include "jepsen/check/linearizability/stepper.h"

namespace quorate::check::check_anomalies_test {
namespace {

std::string Event(int process, const std::string& type, const std::string& value) {
  return "{:process " + std::to_string(process) + " :type :" + type + " :f :txn :value " + value +
         "}\n";
}

// Concurrent transactions, each in its own process.
std::string Together(const std::vector<std::string>& transactions) {
  std::string begun;
  std::string ended;
  for (int i = 0; i < static_cast<int>(transactions.size()); ++i) {
    const std::string& value = transactions[static_cast<std::size_t>(i)];
    begun += Event(i, "invoke", value);
    ended += Event(i, "ok", value);
  }
  return begun + ended;
}

History Read(const std::string& text) {
  ByteStream stream(text);
  ReadResult result = ReadStream(stream, "file", {});
  return std::get<History>(std::move(result));
}

std::string CauseOf(const std::string& text) {
  const auto found = FindAnomaly(Read(text));
  return found ? found->cause : "none";
}

TEST(Anomalies, HaveTheirNames) {
  const std::string write = "[[:w x 1] [:w y 1]]";
  EXPECT_EQ(CauseOf(Together({"[[:append x 1] [:append y 1]]", "[[:append x 2] [:append y 2]]",
                              "[[:r x [1 2]]]", "[[:r y [2 1]]]"})),
            "G0");
  EXPECT_EQ(CauseOf(Together({"[[:append x 1] [:r y [1]]]", "[[:append y 1] [:r x [1]]]"})), "G1c");
  EXPECT_EQ(CauseOf(Together({write, "[[:r x 0] [:r y 1]]"})), "G-single");
  EXPECT_EQ(CauseOf(Together({"[[:r x 0] [:w y 1]]", "[[:r y 0] [:w x 1]]"})), "G2");
  EXPECT_EQ(CauseOf(Together({"[[:r x []] [:append x 1]]", "[[:r x []] [:append x 2]]"})),
            "lost update");
  EXPECT_EQ(CauseOf(Together(
                {"[[:r x []] [:append x 1]]", "[[:r x []] [:append x 2]]", "[[:r x [1 2]]]"})),
            "lost update");
  EXPECT_EQ(CauseOf(Event(0, "invoke", write) + Event(0, "fail", write) + Together({"[[:r x 1]]"})),
            "G1a");
  EXPECT_EQ(CauseOf(Together({"[[:w x 1] [:w x 2]]", "[[:r x 1]]"})), "G1b");
  EXPECT_EQ(CauseOf(Together({write}) + Together({"[[:r x 0]]"})), "G-single-realtime");
  EXPECT_EQ(CauseOf(Together({write}) + Together({"[[:r x 1]]"})), "none");
}

TEST(Anomalies, ShowTheCycle) {
  const auto found =
      FindAnomaly(Read(Together({"[[:append x 1] [:r y [1]]]", "[[:append y 1] [:r x [1]]]"})));
  ASSERT_TRUE(found);
  EXPECT_EQ(found->operations, (std::vector<std::uint64_t>{1, 2}));
  EXPECT_EQ(found->cycle, (std::vector<std::string>{"read its :x", "read its :y"}));
}

// However much happened between them, two transactions show a stale read.
TEST(Anomalies, AreShownByFewTransactions) {
  std::string text;
  std::string list;
  for (int i = 1; i <= 50; ++i) {
    const std::string before = "[[:r x [" + list + "]]]";
    list += ' ' + std::to_string(i);
    text += Together({"[[:append x " + std::to_string(i) + "]]"});
    text += Together({i == 50 ? before : "[[:r x [" + list + "]]]"});
  }
  const auto found = FindAnomaly(Read(text));
  ASSERT_TRUE(found);
  EXPECT_EQ(found->cause, "G-single-realtime");
  EXPECT_EQ(found->operations.size(), 2U);
}

// Each transaction in between lies on a longer cycle.
TEST(Anomalies, OfAVeryOldReadKeepTheirName) {
  std::string text = Together({"[[:append x 1]]"});
  for (int i = 0; i < 400; ++i) {
    text += Together({"[[:r " + std::to_string(i) + " []]]"});
    text += Together({"[[:append " + std::to_string(i) + " 1]]"});
  }
  const auto found = FindAnomaly(Read(text + Together({"[[:r x []]]"})));
  ASSERT_TRUE(found);
  EXPECT_EQ(found->cause, "G-single-realtime");
  EXPECT_EQ(found->operations.size(), 2U);
}

// Transactions that ran one after the other, some of which saw an older state than they should.
class RandomRun {
 public:
  RandomRun(std::mt19937_64& random, bool plain) : random_(random), plain_(plain) {
    history_.format = Format::kEvents;
    history_.model = Model::kMultiRegister;
    history_.initial = history_.values.Number(0);
    states_.push_back({Empty(), Empty()});
  }

  History Make(int count, bool broken) {
    for (int i = 0; i < count; ++i) {
      const std::size_t late = broken ? Below(std::min<std::size_t>(states_.size(), 3)) : 0;
      Add(static_cast<Time>(i) * 4, states_[states_.size() - 1 - late]);
    }
    return std::move(history_);
  }

 private:
  using Registers = std::array<Value, 2>;

  std::size_t Below(std::size_t limit) { return random_() % limit; }
  Value Empty() { return plain_ ? history_.initial : history_.values.List({}); }

  void Add(Time at, Registers seen) {
    ValueTable& values = history_.values;
    std::vector<Value> parts;
    Registers made = states_.back();
    for (std::size_t i = 0; i < 1 + Below(3); ++i) {
      const std::size_t which = Below(2);
      const Value name = values.Number(static_cast<std::int64_t>(which));
      if (Below(2) == 0) {
        parts.push_back(values.List({values.Text(":r"), name, seen[which]}));
        continue;
      }
      const Value next = values.Number(++written_);
      parts.push_back(values.List({values.Text(plain_ ? ":w" : ":append"), name, next}));
      for (Registers* each : {&seen, &made}) (*each)[which] = After((*each)[which], next);
    }
    states_.push_back(made);
    Operation& op = history_.operations.emplace_back();
    op.number = history_.operations.size();
    op.function = Function::kTransaction;
    op.invoked = at - static_cast<Time>(Below(9));
    op.returned = at + static_cast<Time>(Below(9));
    op.outcome = Outcome::kOk;
    op.has_result = true;
    op.value = op.result = values.List(parts);
  }

  Value After(Value before, Value next) {
    if (plain_) return next;
    std::vector<Value> list = history_.values.items(before);
    list.push_back(next);
    return history_.values.List(list);
  }

  std::mt19937_64& random_;
  const bool plain_;
  History history_;
  std::vector<Registers> states_;
  std::int64_t written_ = 0;
};

TEST(Anomalies, AreNeverFoundWhereAnOrderExists) {
  std::mt19937_64 random(11);
  int found = 0;
  int missed = 0;
  for (int i = 0; i < 8000; ++i) {
    const bool broken = i % 4 != 0;
    History history =
        RandomRun(random, i % 2 == 0).Make(2 + static_cast<int>(random() % 6), broken);
    const auto anomaly = FindAnomaly(history);
    Stepper stepper(history);
    const Verdict verdict =
        Linearize(stepper, history.values, history.operations, Budget{}).verdict;
    if (!broken) {
      ASSERT_EQ(verdict, Verdict::kValid) << i;
    }
    if (anomaly) {
      ASSERT_EQ(verdict, Verdict::kInvalid) << i << ": " << anomaly->sentence;
    }
    found += anomaly ? 1 : 0;
    missed += !anomaly && verdict == Verdict::kInvalid ? 1 : 0;
  }
  EXPECT_GT(found, 1000);
  EXPECT_LT(missed, found / 2) << "most have a name";
}

}  // namespace
}  // namespace quorate::check::check_anomalies_test
