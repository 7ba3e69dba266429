// The input of range transactions, resuming scans, and the names of history and lease rows.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <variant>

#include "client/proto/limits.h"
#include "src/format/input_limits.h"
#include "tools/kv/transaction_text.h"
#include "tools/verify/row_names.h"

namespace quorate::tools::range_text_test {
namespace {

using std::chrono::microseconds;
using namespace std::string_literals;

static_assert(input_limits::kMaxKeyBytes == wire::kMaxKeyBytes);
static_assert(input_limits::kMaxPutBytes == wire::kMaxValueBytes);
static_assert(input_limits::kMaxTransactionDepth == wire::kMaxRangeTransactionDepth);
static_assert(input_limits::kMaxRangeTransactionParts == wire::kMaxRangeTransactionParts);
static_assert(input_limits::kMaxRangeResultBytes == wire::kMaxRangeResultBytes);
static_assert(input_limits::kResultBytesPerRecord == wire::kResultBytesPerRecord);
static_assert(input_limits::kMinLeaseTtl == microseconds(wire::kMinLeaseTtlUs));
static_assert(input_limits::kMaxLeaseTtl == microseconds(wire::kMaxLeaseTtlUs));
static_assert(input_limits::kMinRetention == microseconds(wire::kMinHistoryRetentionUs));
static_assert(input_limits::kDefaultRetention == microseconds(wire::kDefaultHistoryRetentionUs));
static_assert(input_limits::kMaxRetention == microseconds(wire::kMaxHistoryRetentionUs));
static_assert(input_limits::kMinHistoryBytes == wire::kMinHistoryBytes);
static_assert(input_limits::kDefaultHistoryBytes == wire::kDefaultHistoryBytes);

TEST(RangeText, QuotedOptionNamesAndOtherDashedWordsAreData) {
  const auto parsed = ParseTransaction(
      "if\n exists --fast\n value '--from' = '--to'\n"
      "then\n del '--prefix'\n get --counts\n put --a '--keep-value'\n put --b --c 5s\n put txn "
      "end\n");
  ASSERT_TRUE(parsed) << parsed.error().detail;
  EXPECT_EQ(parsed->when.at(1).keys.first, "--from");
  EXPECT_EQ(std::get<RangeDelete>(parsed->then.at(0)).keys.first, "--prefix");
  EXPECT_EQ(std::get<RangePut>(parsed->then.at(2)).value, "--keep-value");
  EXPECT_FALSE(parsed->is_explicit_range);
}

TEST(RangeText, AQuotedWordIsNeverAnOption) {
  const auto parsed =
      ParseTransaction("then\n del '--prefix' --return-previous\n get --prefix \"--x\"");
  ASSERT_TRUE(parsed) << parsed.error().detail;
  const RangeTransaction& range = *parsed;
  EXPECT_FALSE(std::get<RangeDelete>(range.then.at(0)).keys.last);
  EXPECT_EQ(std::get<RangeRead>(range.then.at(1)).keys.first, "--x");
}

TEST(RangeText, PlainLinesKeepTheirMeaningBesideARange) {
  const auto parsed = ParseTransaction("if\n value k != x\nthen\n get --prefix a\n incr k 3");
  ASSERT_TRUE(parsed) << parsed.error().detail;
  const RangeTransaction& range = *parsed;
  EXPECT_TRUE(range.when.at(0).or_absent);
  EXPECT_EQ(std::get<RangePut>(range.then.at(1)).by, 3);
}

TEST(RangeText, ErrorsNameTheLineAndTheProblem) {
  std::string deep = "then\n";
  for (int i = 0; i < 16; ++i) deep += "txn\nthen\n";
  const std::map<std::string, std::string> bad = {
      {"then\n del --prefix ''", "line 2: this would delete every key"},
      {"then\n del --from a --to ''", "--to is empty"},
      {"then\n del k --prefix a", "either a key, or a range"},
      {"then\n get --prefix a --limt 3", "unknown option '--limt'"},
      {"then\n get --prefix a --limit", "--limit needs a value"},
      {"then\n get --prefix a --prefix b", "appears twice"},
      {"then\n get --prefix a --count 3", "takes no value"},
      {"then\n get k --as-of 0", "revisions start at 1"},
      {"then\n put k v --lease 0", "not a lease id"},
      {"if\n unchanged k = 3\nthen\n get k", "since INDEX"},
      {"if\n exists\nthen\n get k", "line 2: give either a key"},
      {"then\n txn\n then\n get k", "line 2: this 'txn' has no 'end'"},
      {"then\n get k\n end", "line 3: this 'end' has no 'txn'"},
      {deep, "at most 16 deep"}};
  for (const auto& [text, problem] : bad) {
    const auto parsed = ParseTransaction(text);
    ASSERT_FALSE(parsed) << text;
    EXPECT_NE(parsed.error().detail.find(problem), std::string::npos) << parsed.error().detail;
  }
}

TEST(RowNames, DecodeNumbersAndKeys) {
  const std::string number = "\0\0\0\0\0\0\1\2"s;
  const std::map<std::string, std::string> rows = {
      {"h/paccounts\11/\0\0\0\0\0\0\0\2"s + number,
       "history: the version of key accounts/\\x00 that revision 258 replaced"},
      {"h/c" + number + "\0\0\0\3"s, "history: change 3 of revision 258"},
      {"lease/key/" + number + "k", "lease 258: key k"},
      {"lease/due/" + std::string(8, '\0') + number, "lease 258: deadline"},
      {"lease/head/x", ""},
      {"h/p", ""},
      {"session/clock", ""}};
  for (const auto& [name, text] : rows) EXPECT_EQ(verify::DescribeRow(name), text);
}

}  // namespace
}  // namespace quorate::tools::range_text_test
