// quorate-model-polls: checks every interleaving of reads that a poll or a pair of nodes confirms.
// See ../README.md.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <iterator>
#include <string_view>
#include <vector>

#include "tests/model/polls/search.h"

namespace quorate::model::polls {
namespace {

constexpr Bounds kQuickBounds{.terms = 2, .entries = 4};
constexpr Bounds kDeepBounds{.terms = kMaxTerms, .entries = 4};

struct Run {
  const char* name;
  Rule rule;
  InjectedBug bug;
  const char* description;
};
constexpr Run kRuns[] = {
    {"poll", Rule::kPoll, InjectedBug::kNone, "a poll of the voters confirms a read"},
    {"pair", Rule::kPair, InjectedBug::kNone,
     "the leader and the sender confirm a read as a quorum"},
    {"commit-index", Rule::kPoll, InjectedBug::kCommitIndex, "followers report their commit index"},
    {"before-noop", Rule::kPoll, InjectedBug::kBeforeNoop,
     "a leader reports its commit index before its first commit"},
    {"any-term", Rule::kPoll, InjectedBug::kAnyTerm,
     "voters of a later term than the leader's count"},
    {"old-answer", Rule::kPoll, InjectedBug::kOldAnswer, "answers from before the read count"},
    {"outgoing", Rule::kPoll, InjectedBug::kOutgoing,
     "the old majority suffices in a joint configuration"},
    {"first-config", Rule::kPoll, InjectedBug::kFirstConfig,
     "the configuration is older than the applied state"},
    {"newest-config", Rule::kPoll, InjectedBug::kNewestConfig,
     "the configuration is newer than the applied state"},
    {"learner", Rule::kPoll, InjectedBug::kLearner, "a learner's answer counts"},
    {"any-pair", Rule::kPair, InjectedBug::kAnyPair, "the leader and any sender suffice"},
    {"pair-before-noop", Rule::kPair, InjectedBug::kBeforeNoop,
     "a pair confirms a read before the leader's first commit"},
};

// Returns true if the result is the expected one: a stale read exactly when a bug is injected.
bool RunModel(const Run& run, Bounds bounds) {
  const auto begun = std::chrono::steady_clock::now();
  std::size_t states = 0;
  std::string trace;
  for (int applied = 0; applied < bounds.entries && trace.empty(); ++applied) {
    const SearchResult result = FindStaleRead(Model(bounds), Reader(run.rule, run.bug, applied));
    states += result.states;
    if (result.trace) {
      trace =
          *result.trace + "a node that has applied " + std::to_string(applied) + " serves a read.";
    }
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begun;
  const bool stale = !trace.empty();
  const bool expected = stale == (run.bug != InjectedBug::kNone);
  std::println(std::cout, "{:16} {}: {}{} ({} states, {:.1f} s)", run.name, run.description,
               stale ? "a stale read" : "no stale read", expected ? "" : ", which is WRONG", states,
               took.count());
  if (stale) std::println(std::cout, "    {}", trace);
  std::cout.flush();
  return expected;
}

int Usage() {
  std::println(std::cout, "usage: quorate-model-polls [--deep] [NAME...]");
  for (const Run& run : kRuns) std::println(std::cout, "  {:16} {}", run.name, run.description);
  return 2;
}

int Main(int argc, char** argv) {
  Bounds bounds = kQuickBounds;
  std::vector<const Run*> chosen;
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--deep") {
      bounds = kDeepBounds;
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
  for (const Run* run : chosen) good = RunModel(*run, bounds) && good;
  return good ? 0 : 1;
}

}  // namespace
}  // namespace quorate::model::polls

int main(int argc, char** argv) {
  return quorate::model::polls::Main(argc, argv);
}
