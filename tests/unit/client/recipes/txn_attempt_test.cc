// Compares one run of a Transact function with the same operations on a plain map.
#include "client/recipes/txn_attempt.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <vector>

namespace quorate::txn_attempt_test {
namespace {

using internal::IsBelow;
using internal::SnapshotQuery;
using internal::TxnAttempt;
using Store = std::map<std::string, Item>;
using Answers = std::vector<std::string>;

constexpr std::uint64_t kSnapshot = 10;

std::vector<Item> Select(const Store& store, const KeyOrRange& keys, std::uint64_t limit = 0) {
  std::vector<Item> items;
  for (const auto& [key, item] : store) {
    const bool inside =
        keys.last ? key >= keys.first && IsBelow(key, *keys.last) : key == keys.first;
    if (inside && (limit == 0 || items.size() < limit)) items.push_back(item);
  }
  return items;
}

std::vector<Item> Query(const Store& store, const SnapshotQuery& query) {
  if (query.keys.empty()) return Select(store, Range{query.first, query.last}, query.limit);
  std::vector<Item> items;
  for (const std::string& key : query.keys) {
    if (store.contains(key)) items.push_back(store.at(key));
  }
  return items;
}

std::string Text(const std::vector<Item>& items) {
  std::string text;
  for (const Item& item : items) text += item.key + "=" + item.value + " ";
  return text;
}

std::string TextOf(const Store& store) {
  return Text(Select(store, Range::All()));
}

void Erase(Store& store, const KeyOrRange& keys) {
  for (const Item& item : Select(store, keys)) store.erase(item.key);
}

// The operations of a Txn, applied directly.
struct DirectTxn {
  Result<std::vector<Item>> MultiGet(const std::vector<std::string>& keys) const {
    return Query(store, {.keys = keys});
  }
  Result<std::vector<Item>> Scan(const Range& range, const TxnScanOptions& o) const {
    return Select(store, range, o.limit);
  }
  void Put(const std::string& key, const std::string& value) { store[key] = {key, value}; }
  void Delete(const std::string& key) { store.erase(key); }
  void DeleteRange(const Range& range) { Erase(store, range); }

  Store store;
};

// It includes adjacent keys, and the greatest possible one.
const std::vector<std::string>& AllKeys() {
  static const std::vector<std::string> keys = {"a",
                                                std::string("a\0", 2),
                                                "b",
                                                "c",
                                                "d",
                                                "e",
                                                std::string(4096, 'f'),
                                                std::string(4096, '\xff')};
  return keys;
}

// Runs the operations that `seed` selects, and returns the answers of the reads.
template <typename AnyTxn>
Answers RunScript(unsigned seed, AnyTxn& txn) {
  std::mt19937 random(seed);
  const auto key = [&] { return AllKeys()[random() % AllKeys().size()]; };
  const auto bound = [&] { return random() % 4 == 0 ? "" : key(); };
  Answers answers;
  for (int step = 0; step < 8; ++step) {
    const auto kind = random() % 7;
    const Range range{bound(), bound()};
    if (kind == 0) answers.push_back(Text(txn.MultiGet({key(), key()}).value()));
    if (kind == 1 || kind == 2) answers.push_back(Text(txn.Scan(range, {random() % 4}).value()));
    if (kind == 3 || kind == 4) txn.Put(key(), "new" + std::to_string(step));
    if (kind == 5) txn.Delete(key());
    if (kind == 6) txn.DeleteRange(range);
  }
  return answers;
}

Store RandomStore(unsigned seed) {
  std::mt19937 random(~seed);
  Store store;
  for (const std::string& key : AllKeys()) {
    if (random() % 3 != 0) store[key] = {key, "old", 1 + random() % kSnapshot};
  }
  return store;
}

// Also checks that no key is both put and deleted, which the cluster would reject.
Store Applied(Store store, const RangeTransaction& commit) {
  Store puts;
  for (const RangeOperation& step : commit.then) {
    if (const auto* put = std::get_if<RangePut>(&step)) puts[put->key] = {put->key, put->value};
  }
  for (const RangeOperation& step : commit.then) {
    const auto* remove = std::get_if<RangeDelete>(&step);
    if (remove == nullptr) continue;
    EXPECT_TRUE(Select(puts, remove->keys).empty());
    Erase(store, remove->keys);
  }
  puts.merge(store);
  return puts;
}

// Whether the comparisons still hold after another client has changed `key`.
bool Holds(const RangeTransaction& commit, const std::string& key) {
  const Store changed{{key, {key}}};
  return std::ranges::all_of(commit.when, [&](const RangeCompare& compare) {
    return Select(changed, compare.keys).empty();
  });
}

// Returns the number of scripts whose commit would succeed although another client has changed an
// answer. `tamper` may damage the commit first.
int CountAnomalies(const std::function<void(RangeTransaction&)>& tamper) {
  int anomalies = 0;
  for (unsigned seed = 0; seed < 300; ++seed) {
    const Store before = RandomStore(seed);
    TxnAttempt attempt({.index = kSnapshot},
                       [&](const auto& query) { return Query(before, query); });
    Txn txn(attempt);
    const Answers answers = RunScript(seed, txn);
    RangeTransaction commit = attempt.Commit();
    tamper(commit);
    DirectTxn direct{before};
    EXPECT_EQ(answers, RunScript(seed, direct)) << "seed " << seed;
    EXPECT_EQ(TextOf(Applied(before, commit)), TextOf(direct.store)) << "seed " << seed;

    for (const std::string& key : AllKeys()) {
      if (!Holds(commit, key)) continue;
      DirectTxn later{before};
      if (later.store.erase(key) == 0) later.Put(key, "phantom");
      if (RunScript(seed, later) != answers) ++anomalies;
    }
  }
  return anomalies;
}

TEST(TxnAttempt, BehavesAsIfItRanAtItsCommit) {
  EXPECT_EQ(CountAnomalies([](RangeTransaction& /*commit*/) {}), 0);
}

TEST(TxnAttempt, TheCheckNoticesAMissingComparison) {
  const auto drop_one = [](RangeTransaction& commit) {
    if (!commit.when.empty()) commit.when.pop_back();
  };
  EXPECT_GT(CountAnomalies(drop_one), 0);
}

TEST(TxnAttempt, ALimitedScanDoesNotDependOnLaterKeys) {
  const Store store{{"a", {"a", "", 1}}, {"c", {"c", "", 2}}, {"e", {"e", "", 3}}};
  TxnAttempt attempt({.index = kSnapshot}, [&](const auto& query) { return Query(store, query); });
  ASSERT_TRUE(attempt.Scan(Range::All(), {.limit = 2}));
  EXPECT_FALSE(Holds(attempt.Commit(), "b"));
  EXPECT_FALSE(Holds(attempt.Commit(), "c"));
  EXPECT_TRUE(Holds(attempt.Commit(), "d"));
}

}  // namespace
}  // namespace quorate::txn_attempt_test
