// Explains one fault of a run.
#pragma once

#include <set>
#include <string>

#include "client/testing/faults/call_log.h"

namespace quorate::testing::internal {

struct FaultExplanation {
  std::string effect;     // what the fault did in this run
  std::string guarantee;  // why that is allowed, with the section of the manual
  std::string hint;       // empty unless the calls support one
  std::set<const CallRecord*> cited;
};

// `call` is an element of `run.calls`, and has a fault.
FaultExplanation ExplainFault(const RunRecord& run, const CallRecord& call);

}  // namespace quorate::testing::internal
