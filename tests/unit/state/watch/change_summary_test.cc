// Watches pass over forgotten changes only if none of them is in their range.
#include "storage/state/watch/change_summary.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <string>

#include "storage/state/watch/change_log.h"
#include "storage/state/watch/saved_changes.h"

namespace quorate::storage::change_summary_test {
namespace {

constexpr std::size_t kLogBytes = 128 << 10;

// Adds entries of one key each, and returns the last index.
raft::Index Import(ChangeLog& log, raft::Index after, const std::string& prefix) {
  const std::string value(200, 'v');
  for (int i = 0; i < 3'000; ++i) log.Add({++after, prefix + std::to_string(i), value, {}});
  return after;
}

TEST(ChangeSummary, NeverMissesAChangeAndStaysSmall) {
  std::minstd_rand random(1);
  ChangeSummary summary(0);
  std::map<std::string, raft::Index> changed;
  for (raft::Index index = 1; index <= 5'000; ++index) {
    std::string key(random() % 8 == 0 ? ChangeSummary::kKeyBytes - 2 : 0, 'k');
    for (auto length = random() % 6; length > 0; --length)
      key += static_cast<char>(random() % 7 * 40);
    summary.Add(key, key, index);
    changed[key] = index;
  }
  EXPECT_LT(summary.spans().size(), ChangeSummary::kMaxSpans);
  for (const auto& [key, index] : changed) {
    EXPECT_TRUE(summary.MayHaveChanged(key, key + '\0', index - 1));
  }
  EXPECT_FALSE(summary.MayHaveChanged("", "", 5'000));
}

TEST(ChangeSummary, KeepsTheGapsBetweenGroupsOfKeys) {
  ChangeSummary summary(0);
  raft::Index index = 0;
  for (int i = 0; i < 2'000; ++i) {
    for (const std::string prefix : {"b", "/registry/events/", "/registry/pods/"}) {
      const std::string key = prefix + std::to_string(i);
      summary.Add(key, key, ++index);
    }
  }
  EXPECT_FALSE(summary.MayHaveChanged("/registry/nodes/", "/registry/nodes0", 0));
  EXPECT_FALSE(summary.MayHaveChanged("a", "b", 0));
}

TEST(ChangeLog, SkipsForgottenChangesOfOtherRanges) {
  ChangeLog log(10, kLogBytes);
  log.Add({11, "quiet/a", std::nullopt, {}});
  const raft::Index last = Import(log, 11, "bulk/");
  log.Add({last + 1, "quiet/b", "1", {}});
  ASSERT_GT(log.compacted_through(), 11U);
  EXPECT_EQ(log.SkipUnchanged("quiet/", "quiet0", 11), log.compacted_through());
  EXPECT_EQ(log.SkipUnchanged("quiet/", "quiet0", 10), 10U);
  EXPECT_EQ(log.SkipUnchanged("bulk/", "", 11), 11U);
  EXPECT_EQ(log.SkipUnchanged("x", "", 9), 9U) << "the log started later";
  log.BeginEntry(1 << 27);
  EXPECT_EQ(log.SkipUnchanged("x", "", last), last) << "a restore may have changed any key";
}

TEST(ChangeLog, SummarizesTheWholeOfAPartlyForgottenEntry) {
  for (const int changes : {1'500, 20'000}) {
    ChangeLog log(0, kLogBytes);
    for (int i = 0; i < changes; ++i) log.Add({1, "bulk/" + std::to_string(i), "some value", {}});
    log.Add({1, "quiet", "1", {}});
    const std::string value(1'000, 'v');
    for (raft::Index index = 2; log.compacted_through() == 0; ++index) {
      log.Add({index, "bulk/", value, {}});
    }
    EXPECT_EQ(log.SkipUnchanged("quiet", "r", 0), 0U);
    EXPECT_EQ(log.SkipUnchanged("r", "", 0), log.compacted_through());
  }
}

TEST(SavedChanges, SummarizeTheChangesThatAreNotSaved) {
  for (const std::size_t saved_bytes : {kLogBytes / 2, std::size_t{0}}) {
    ChangeLog log(10, 8 * kLogBytes);
    log.Add({11, "forgotten", "1", {}});
    const raft::Index unsaved = Import(log, 11, "bulk/") + 1;
    log.Add({unsaved, "unsaved", "1", {}});
    const raft::Index last = Import(log, unsaved, "bulk/");
    ChangeLog restored(last, kLogBytes);
    RestoreChanges(SaveChanges(log, last, saved_bytes), last, restored);
    EXPECT_EQ(restored.SkipUnchanged("g", "u", 10), restored.compacted_through());
    EXPECT_EQ(restored.SkipUnchanged("g", "u", 9), 9U);
    EXPECT_EQ(restored.SkipUnchanged("f", "g", 10), 10U);
    EXPECT_EQ(restored.SkipUnchanged("u", "v", unsaved - 1), unsaved - 1);
  }
}

}  // namespace
}  // namespace quorate::storage::change_summary_test
