// Compares what a program did after an injected error with what it does in runs that pass.
//
// A test that stops at the error leaves out its remaining calls. Its cleanup and the later tests
// still run, perhaps in parallel, but add nothing to the usual calls. The comparison therefore
// counts the calls of each site and ignores their order: a retry is one call more than usual,
// whereas the same call of the next test is not.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "client/testing/faults/sites.h"
#include "tools/app_test/trial.h"

namespace quorate::tools::app_test {

// Whether the program saw the fault of a call as an error or a timeout.
enum class SeenError : std::uint8_t {
  kNo,
  kPerhaps,  // The call was still held at the end of the run.
  kYes
};
SeenError ErrorSeenAt(const RunRecord& run, const CallRecord& call);

struct Sequel {
  // The program has retried, made another additional call, or kept waiting for a broken watch.
  bool goes_on = false;
  // The sites that wrote or received other data than usual.
  std::set<std::string> with_other_data{};
  // The faults of `base`, and then a lost request at the first write that the program has omitted.
  // It is empty if the program has made all its usual writes.
  std::vector<Fault> at_omitted_write{};
};

// `failed` is the call of `run` that has the error. `plain_runs` had no faults, and show what
// varies anyway. `base` has passed with the earlier faults of `run`, and may be empty.
Sequel SequelOf(const RunRecord& run, const CallRecord& failed,
                std::span<const RunRecord> plain_runs, const RunRecord& base,
                const testing::internal::Sites& sites);

}  // namespace quorate::tools::app_test
