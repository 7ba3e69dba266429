// State digests, and how `quorate verify` narrows a difference down with them.
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <map>
#include <thread>

#include "base/siphash.h"
#include "storage/state/state_digest.h"
#include "tests/unit/state/storage_command_test.h"
#include "tools/verify/digest.h"

namespace quorate::verify_test {
namespace {

namespace verify = tools::verify;
using storage::StateDigest;
using State = std::map<std::string, std::string>;

// CPython's hash() of the same bytes with PYTHONHASHSEED=0, which is SipHash-1-3 with a zero key.
TEST(SipHash, AgreesWithAnIndependentImplementation) {
  EXPECT_EQ(SipHash({}, "a"), 0x407448d2b89b1813U);
  EXPECT_EQ(SipHash({}, "12345678"), 0x3489982430560a87U);
  EXPECT_EQ(SipHash({}, "a longer text with \xff in it"), 0xa0fd3b692ae4e8ddU);
  EXPECT_NE(SipHash({1, 0}, "a"), SipHash({0, 1}, "a"));
}

verify::Digest DigestOf(const State& state, const StateRange& range, raft::Index index) {
  storage::DigestBuilder builder(index, range.first, range.last);
  for (auto entry = state.lower_bound(range.first);
       entry != state.end() && (range.last.empty() || entry->first < range.last); ++entry) {
    builder.Add(entry->first, entry->second);
  }
  const StateDigest& built = builder.digest();
  EXPECT_LE(built.buckets.size(), storage::kMaxDigestBuckets);
  verify::Digest digest{built.hash, built.entries, built.bytes, built.level};
  for (const auto& bucket : built.buckets) {
    digest.buckets.push_back({bucket.last, bucket.rank, bucket.hash});
  }
  return digest;
}

// The names that differ, in order; counts the checks up to the first one.
std::vector<std::string> Search(const std::vector<State>& members, int& checks_until_first) {
  std::vector<std::string> names;
  std::deque<StateRange> ranges(1);
  for (raft::Index index = 1; !ranges.empty(); ++index) {
    const StateRange range = ranges.front();
    ranges.pop_front();
    if (names.empty()) ++checks_until_first;
    verify::Digests digests;
    for (const State& state : members) digests[digests.size() + 1] = DigestOf(state, range, index);
    if (verify::ListEveryEntry(digests)) {
      for (const auto& difference : verify::DifferingEntries(digests)) {
        names.push_back(difference.name);
      }
    } else {
      const std::vector<StateRange> parts = verify::SuspectRanges(digests, range);
      ranges.insert(ranges.begin(), parts.begin(), parts.end());
    }
  }
  return names;
}

State ManyKeys() {
  State state;
  for (int i = 100'000; i < 160'000; ++i) state["k" + std::to_string(i)] = "value";
  return state;
}

TEST(Digests, ChangedMissingAndExtraEntriesAreFound) {
  const State good = ManyKeys();
  int checks = 0;
  EXPECT_TRUE(Search({good, good, good}, checks).empty());
  EXPECT_EQ(checks, 1);
  State bad = good;
  bad["k100000"] = "other";
  bad.erase("k130000");
  bad["rsession/clock"] = "";
  checks = 0;
  EXPECT_EQ(Search({good, bad, good}, checks),
            (std::vector<std::string>{"k100000", "k130000", "rsession/clock"}));
  EXPECT_LE(checks, 4);
}

TEST(Digests, AMemberThatLacksALongRunIsSearchedInFewSteps) {
  const State good = ManyKeys();
  State bad = good;
  bad.erase(bad.find("k100500"), bad.find("k159990"));
  int checks = 0;
  const std::vector<std::string> names = Search({bad, good}, checks);
  ASSERT_EQ(names.size(), good.size() - bad.size());
  EXPECT_EQ(names.front(), "k100500");
  EXPECT_LE(checks, 6);
}

TEST(Digests, TheMinorityIsBlamed) {
  using Ids = std::vector<std::uint64_t>;
  const auto blamed = [](const Ids& hashes) {
    verify::Digests digests;
    for (const std::uint64_t hash : hashes) digests[digests.size() + 1] = {.hash = hash};
    return verify::DifferingMembers(digests);
  };
  EXPECT_EQ(blamed({7, 7, 7}), Ids());
  EXPECT_EQ(blamed({7, 8, 7}), Ids{2});
  EXPECT_EQ(blamed({7, 8}), (Ids{1, 2}));
  EXPECT_EQ(blamed({7, 8, 9, 7, 7}), (Ids{2, 3}));
}

class Hasher : public storage::CommandTest {
 protected:
  raft::Index StartCheck() {
    wire::Command command;
    command.mutable_verify();
    return Apply(command).index;
  }
  StateDigest Find(raft::Index index) {
    const auto digests = db_->digests();
    for (const auto& digest : digests->all) {
      if (digest->index == index) return *digest;
    }
    return {.progress = StateDigest::Progress::kFailed, .error = "forgotten"};
  }
  StateDigest Await(raft::Index index) {
    // Real time: the wait has no limit.
    while (Find(index).progress == StateDigest::Progress::kRunning) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return Find(index);
  }
  void OpenWith(const std::string& name, std::uint64_t verify_rate) {
    db_.reset();
    db_ = *storage::OpenDatabase(root_ / name,
                                 {.memtable_bytes = 64 << 10, .verify_rate = verify_rate});
    Overwrite('a');
  }
  void Overwrite(char letter) {
    for (int i = 0; i < 8; ++i) {
      Apply(storage::PutCommand(std::to_string(i), std::string(400 << 10, letter)));
    }
  }
};

TEST_F(Hasher, LaterWritesAndFlushesDoNotChangeTheResult) {
  OpenWith("quiet", 0);
  const StateDigest quiet = Await(StartCheck());
  OpenWith("busy", 4 << 20);
  const raft::Index index = StartCheck();
  Overwrite('b');
  ASSERT_TRUE(db_->Flush());
  const StateDigest busy = Await(index);
  EXPECT_EQ(busy.error, "");
  EXPECT_EQ(busy.entries, 8U);
  EXPECT_EQ(busy.hash, quiet.hash);
}

TEST_F(Hasher, TheOldestOfTooManyChecksFails) {
  OpenWith("slow", 1);
  const raft::Index first = StartCheck();
  for (int i = 0; i < 3; ++i) StartCheck();
  EXPECT_EQ(Find(first).progress, StateDigest::Progress::kFailed);
  EXPECT_EQ(Find(first + 1).progress, StateDigest::Progress::kRunning);
}

}  // namespace
}  // namespace quorate::verify_test
