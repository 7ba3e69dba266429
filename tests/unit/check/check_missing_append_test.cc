// Tests what the checker says about a value that lacks the content of an earlier one.
#include <string>

#include "tests/unit/check/history_builder.h"

namespace quorate::check::check_missing_append_test {
namespace {

// The read lacks the append of "b".
HistoryBuilder ShortRead() {
  return HistoryBuilder("append")
      .Op("append", 0, 1, "ok", R"(,"value":"a","result":"","revision":1)")
      .Op("append", 2, 3, "ok", R"(,"value":"b","result":"a","revision":2,"session":7,"seq":4)")
      .Op("append", 4, 5, "info", R"(,"value":"c")")
      .Read("session", 10, 20, R"("ac")", 3, 3, R"(,"min_index":2,"node":2)", R"(,"node":2)");
}

Violation FirstViolation(const HistoryBuilder& lines) {
  const Report report = lines.RunCheckers();
  return report.violations.empty() ? Violation() : report.violations.front();
}

TEST(MissingAppend, NamesTheNodeTheOptionsAndTheFault) {
  const Violation found =
      FirstViolation(ShortRead().Line(R"({"fault":"pause-one","nodes":[3],"at":8,"until":30})"));
  EXPECT_EQ(found.cause, "missing-append");
  EXPECT_EQ(found.sentence,
            "read #4 on node 2 by client 1 (answered by node 2, pinned to node 2, level session, "
            "min_index 2, during pause-one of node 3) returned a value at index 3 that does not "
            "begin with the value at index 2. After 1 equal bytes it has \"c\", where append #2 "
            "(command 4 of session 7, no fault active) shows \"b\"");
}

TEST(MissingAppend, NamesTheLastFaultIfNoneIsActive) {
  ExpectViolation(ShortRead().Line(R"({"fault":"outage","nodes":[1,2],"at":6,"until":7})"),
                  "exactly-once", "3 µs after outage of nodes 1, 2)");
}

TEST(MissingAppend, IsALossOnlyIfOtherClientsNeverSeeItAgain) {
  const auto then = [](const std::string& before) {
    return ShortRead().Op("append", 30, 40, "ok",
                          R"(,"value":"d","revision":4,"result":")" + before + '"');
  };
  EXPECT_EQ(FirstViolation(then("abc")).cause, "missing-append");
  EXPECT_EQ(FirstViolation(then("ac")).cause, "lost-write");
  ExpectViolation(then("ac"), "exactly-once", "also lack the acknowledged append #2");
}

}  // namespace
}  // namespace quorate::check::check_missing_append_test
