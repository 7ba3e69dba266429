// The text that lists a program's calls and explains their faults.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/testing/faults/explanation.h"

namespace quorate::testing::internal {

// Such as "put seat/2 'first'".
std::string Describe(const CallText& text);
// What the program received. An answer that did not reach it is marked.
std::string DescribeResult(const CallRecord& call);

// It points into its run.
struct RunReport {
  // All calls of a short run, and otherwise those around the faults, the cited ones and the last
  // ones. Routine steps of locks, sessions and watches are left out.
  std::vector<const CallRecord*> calls;
  std::uint64_t omitted_calls = 0;
  std::map<const CallRecord*, FaultExplanation> explanations;
};
RunReport ReportOf(const RunRecord& run);

std::string FormatRun(const RunRecord& run);
// Every recorded call, without explanations.
std::string FormatAllCalls(const RunRecord& run);

}  // namespace quorate::testing::internal
