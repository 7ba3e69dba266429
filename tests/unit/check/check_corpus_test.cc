// Recorded histories of other systems, with known verdicts. They are not in the repository:
// the environment variable QUORATE_HISTORIES names their directory.
#include <gtest/gtest.h>

#include <cstdlib>

#include "jepsen/check/check.h"
#include "jepsen/check/corpus.h"

namespace quorate::check::check_corpus_test {
namespace {

TEST(Corpus, VerdictsAreAsExpected) {
  const char* const directory = std::getenv("QUORATE_HISTORIES");
  if (directory == nullptr || *directory == '\0') {
    GTEST_SKIP() << "no recorded histories: QUORATE_HISTORIES is not set";
  }
  std::string error;
  const std::vector<CorpusEntry> entries = ReadCorpus(directory, error);
  ASSERT_EQ(error, "");
  ASSERT_GT(entries.size(), 100U);
  for (const CorpusEntry& entry : entries) {
    const CorpusOutcome outcome = CheckEntry(directory, entry, {});
    EXPECT_TRUE(outcome.agrees()) << entry.file << ' ' << outcome.error;
  }
}

}  // namespace
}  // namespace quorate::check::check_corpus_test
