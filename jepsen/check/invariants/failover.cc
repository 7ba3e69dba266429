// Checks that writes resume in the time that docs/operations/failover.md promises, while the crash,
// a hung file or a wrong MTU of one node is the only fault. A leader that accepts no writes may
// still serve strong reads, so `availability` does not notice it.
//
// The node's role does not matter, because a follower may become the leader during its fault.
#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/catch_up.h"
#include "jepsen/check/invariants/error_tally.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kFailover = "failover";

struct Promise {
  std::string_view fault;
  Time pause = 0;
  int election_timeouts = 0;  // are added to the pause
  bool passes = false;        // afterwards, the node is healthy as soon as it has caught up
};

constexpr Time kStalledThread = 3'000'000;
constexpr Time kStalledReplication = 6'000'000;
// A crash is noticed within two election timeouts, and a split vote takes two more.
constexpr int kTimeoutsOfElection = 4;
// Clients and members wait up to this long before they try a node again.
constexpr Time kRetryDelay = 1'000'000;
constexpr auto kPromises = std::to_array<Promise>({
    {.fault = "mtu", .pause = kStalledReplication},
    {.fault = "file-hang", .pause = kStalledThread},
    {.fault = "hang-leader", .pause = kStalledThread, .passes = true},
    {.fault = "disk-stuck", .pause = kStalledThread, .passes = true},
    {.fault = "kill-one", .pause = kRetryDelay, .election_timeouts = kTimeoutsOfElection},
    {.fault = "kill-leader", .pause = kRetryDelay, .election_timeouts = kTimeoutsOfElection},
    // The leader abandons the transfer after one election timeout.
    {.fault = "doomed-transfer", .pause = kRetryDelay, .election_timeouts = 1, .passes = true},
});

// With fewer voters, the others cannot elect a successor.
constexpr std::uint32_t kVotersForSuccessor = 3;
// A client finds the successor and has its write committed, even that of a global key.
constexpr Time kTimeToWrite = 500'000;
// The same, and the successor's election.
constexpr int kFailoverRoundTrips = 8;
// On real time, for stalls of the machine that are too short to be recorded.
constexpr Time kBusyMachine = 2'000'000;
// One write may wait behind an earlier write of its session.
constexpr int kFewestWitnesses = 3;

const Promise* PromiseFor(const Fault& fault) {
  const auto* found = std::ranges::find(kPromises, fault.name, &Promise::fault);
  return found == kPromises.end() || fault.nodes.size() != 1 ? nullptr : found;
}

bool IsPlainWrite(const Operation& op) {
  return !op.is_read() && !op.is_page() && !op.acquires() && op.function != Function::kUse &&
         op.function != Function::kObserve;
}

struct Period {
  Time from = 0;
  Time until = 0;
};

class Failover {
 public:
  Failover(const Index& index, Time recovery, Findings& findings)
      : index_(index), history_(index.history()), findings_(findings) {
    const std::vector<Sample> samples = SamplesByTime(history_);
    for (const Fault& fault : history_.faults) {
      const Promise* promise = PromiseFor(fault);
      Time over = RecoveredAt(fault, recovery);
      if (promise != nullptr && promise->passes) over = CaughtUpAt(index, samples, fault, over);
      felt_until_.push_back(over);
    }
    for (const Position at : index.by_invocation()) {
      const Operation& op = index.operation(at);
      if (!IsPlainWrite(op)) continue;
      if (op.ok()) served_.push_back(op.returned);
      if (WaitsForService(op) && (op.ok() || !IsAboutData(history_, op))) tried_.push_back(at);
    }
    std::ranges::sort(served_);
  }

  void Check() {
    std::uint64_t judged = 0;
    for (const Fault& fault : history_.faults) {
      const Promise* promise = PromiseFor(fault);
      if (promise == nullptr) continue;
      const Period alone = PeriodAlone(fault);
      if (alone.until - Limit(*promise) <= alone.from) continue;
      ++judged;
      Judge(fault, *promise, alone);
    }
    if (judged == 0) return;
    findings_.Row(kFailover).checked = judged;
    findings_.Row(kFailover).detail = "writes paused for at most " + Duration(longest_) +
                                      " while one node's fault was the only one";
  }

 private:
  const Operation& Op(Position at) const { return index_.operation(at); }

  // The successor may need a second election.
  Time Limit(const Promise& promise) const {
    return promise.pause + (promise.election_timeouts + 1) * history_.election_timeout +
           kFailoverRoundTrips * history_.round_trip + (history_.jitter ? 0 : kBusyMachine);
  }

  // From the end of the earlier faults to the start of the next one.
  Period PeriodAlone(const Fault& fault) const {
    Period alone{std::max(fault.at, fault.since), fault.until};
    for (std::size_t i = 0; i < history_.faults.size(); ++i) {
      const Fault& other = history_.faults[i];
      if (&other == &fault) continue;
      if (other.at <= fault.at) {
        alone.from = std::max(alone.from, felt_until_[i]);
      } else {
        alone.until = std::min(alone.until, other.at);
      }
    }
    return alone;
  }

  std::span<const Position> TriedIn(Period period) const {
    const auto first_at = [&](Time time) {
      return std::ranges::lower_bound(tried_, time, {},
                                      [&](Position at) { return Op(at).invoked; });
    };
    return {first_at(period.from), first_at(std::max(period.from, period.until))};
  }

  // A pause lasts from the start of a write until the next success of any client. All clients may
  // be waiting for the old leader, so only writes that begin after the limit prove a violation.
  void Judge(const Fault& fault, const Promise& promise, Period alone) {
    const auto avoids_node = [&](Position at) { return Op(at).node != fault.nodes.front(); };
    for (const Position first : TriedIn(alone)) {
      if (!avoids_node(first)) continue;
      const Time from = Op(first).invoked;
      const auto next = std::ranges::lower_bound(served_, from);
      const Time until = next == served_.end() ? alone.until : std::min(*next, alone.until);
      longest_ = std::max(longest_, until - from);
      const auto late = TriedIn({from + Limit(promise), until - kTimeToWrite});
      if (std::ranges::count_if(late, avoids_node) < kFewestWitnesses) continue;
      return findings_.Violated(kFailover, {first, late.back()}, [&] {
        return "no write succeeded for " + Duration(until - from) + ", starting with " +
               Called(history_, Op(first)) + ", although " + fault.name + " of node " +
               std::to_string(fault.nodes.front()) + " was the only fault. The limit is " +
               Duration(Limit(promise));
      });
    }
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  std::vector<Time> felt_until_;  // for each fault of the history
  std::vector<Position> tried_;   // the writes that waited for service, by invocation
  std::vector<Time> served_;      // when writes succeeded, ascending
  Time longest_ = 0;
};

}  // namespace

void CheckFailover(const Index& index, const WhiteBoxOptions& options, Findings& findings) {
  const History& history = index.history();
  if (history.nodes < kVotersForSuccessor || std::ranges::none_of(history.faults, PromiseFor))
    return;
  Failover(index, options.availability_limit_us, findings).Check();
}

}  // namespace quorate::check
