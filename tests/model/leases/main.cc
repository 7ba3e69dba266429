// quorate-model-leases: checks every interleaving of lease reads. See ../README.md.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <iterator>
#include <string_view>
#include <vector>

#include "tests/model/leases/search.h"

namespace quorate::model::leases {
namespace {

struct Run {
  const char* name;
  Design design;
  InjectedBug bug;
  const char* description;
};
constexpr Run kRuns[] = {
    {"withhold", Design::kWithhold, InjectedBug::kNone,
     "votes are withheld after contact with a leader"},
    {"defer", Design::kDefer, InjectedBug::kNone, "a new leader defers its commits"},
    {"answer", Design::kWithhold, InjectedBug::kAnswer, "the lease starts when the reply arrives"},
    {"restart", Design::kWithhold, InjectedBug::kRestart, "a restarted voter votes immediately"},
    {"transfer", Design::kWithhold, InjectedBug::kTransfer, "the lease is used after a TimeoutNow"},
    {"read-clock", Design::kWithhold, InjectedBug::kReadClock,
     "a read uses a clock reading from before a pause"},
    {"vote-clock", Design::kWithhold, InjectedBug::kVoteClock,
     "a voter timestamps messages with a clock reading from before a pause"},
    {"drift", Design::kWithhold, InjectedBug::kDrift, "clock drift exceeds the bound"},
    {"same-term", Design::kWithhold, InjectedBug::kSameTerm,
     "votes are withheld only from requests that raise the voter's term"},
    {"own-vote", Design::kWithhold, InjectedBug::kOwnVote,
     "a candidate does not withhold its own vote"},
    {"short", Design::kWithhold, InjectedBug::kShort, "one voter withholds its votes half as long"},
    {"limbo", Design::kWithhold, InjectedBug::kLimbo, "a new leader serves keys in limbo"},
    {"defer-limbo", Design::kDefer, InjectedBug::kLimbo,
     "keys in limbo are served with deferred commits"},
    {"defer-commit", Design::kDefer, InjectedBug::kCommit, "a new leader commits immediately"},
};

// Returns true if the result is the expected one: a stale read exactly when a bug is injected.
bool RunModel(const Run& run, int writes) {
  const auto begun = std::chrono::steady_clock::now();
  const Model model(run.design, run.bug, writes);
  Search search(model);
  const bool stale = search.FindStaleRead();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begun;
  const bool expected = stale == (run.bug != InjectedBug::kNone);
  std::println(std::cout, "{:12} {}: {}{} ({} states, {} steps, {:.1f} s)", run.name,
               run.description, stale ? "a stale read" : "no stale read",
               expected ? "" : ", which is WRONG", search.states(), search.steps(), took.count());
  if (stale) std::println(std::cout, "    {}", search.DescribeTrace());
  std::cout.flush();
  return expected;
}

int Usage() {
  std::println(std::cout, "usage: quorate-model-leases [--two-writes] [NAME...]");
  for (const Run& run : kRuns) std::println(std::cout, "  {:12} {}", run.name, run.description);
  return 2;
}

int Main(int argc, char** argv) {
  int writes = 1;
  std::vector<const Run*> chosen;
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--two-writes") {
      writes = 2;
      continue;
    }
    const auto* run = std::find_if(std::begin(kRuns), std::end(kRuns),
                                   [&](const Run& one) { return word == one.name; });
    if (run == std::end(kRuns)) return Usage();
    chosen.push_back(run);
  }
  if (chosen.empty()) {
    for (const Run& run : kRuns) chosen.push_back(&run);
  }
  bool good = true;
  for (const Run* run : chosen) good = RunModel(*run, writes) && good;
  return good ? 0 : 1;
}

}  // namespace
}  // namespace quorate::model::leases

int main(int argc, char** argv) {
  return quorate::model::leases::Main(argc, argv);
}
