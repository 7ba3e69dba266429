// Checks the queues of locks and elections.
//
// Fairness: a client that was queued before another one asked is not overtaken by it. A waiter can
// lose its place with its session, so only two cases count: the waiter acquired later with the same
// session, or it waited until its deadline while no fault was active.
//
// Handover: after a release, some client acquires within kHandoverLimit if one is waiting and no
// fault is active.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/calm.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kFairness = "fairness";
constexpr std::string_view kHandover = "handover";
constexpr Time kHandoverLimit = 5'000'000;

// The operations on one key, each list in the order of invocation.
struct QueueOperations {
  std::vector<Position> waiters;   // known to have been queued
  std::vector<Position> acquired;  // successful acquisitions
  std::vector<Position> releases;
};

class Queues {
 public:
  Queues(const Index& index, const WhiteBoxOptions& options, Findings& findings)
      : index_(index),
        history_(index.history()),
        findings_(findings),
        calm_(index.history(), options.availability_limit_us) {}

  void Check() {
    std::map<Value, QueueOperations> queues;
    bool has_queues = false;
    for (const Position at : index_.by_invocation()) {
      const Operation& op = Op(at);
      has_queues |= op.deadline != kNever;
      if (op.queued != kNever && op.returned != kNever) queues[op.key].waiters.push_back(at);
      if (op.acquires() && op.ok()) queues[op.key].acquired.push_back(at);
      if (op.releases() && op.ok()) queues[op.key].releases.push_back(at);
    }
    if (!has_queues) return;
    findings_.Row(kFairness).detail = "waiters are served in the order of their arrival";
    for (const auto& [key, queue] : queues) CheckFairness(queue);
    if (history_.external) return;
    findings_.Row(kHandover).detail =
        "without faults, a waiter follows a release within " + Duration(kHandoverLimit);
    for (const auto& [key, queue] : queues) CheckHandovers(queue);
  }

 private:
  const Operation& Op(Position position) const { return index_.operation(position); }
  std::int64_t Token(Position position) const {
    return history_.values.number(Op(position).result);
  }

  void CheckFairness(const QueueOperations& queue) {
    const Timed timed(findings_, kFairness);
    for (const Position waiter : queue.waiters) {
      const Operation& op = Op(waiter);
      const bool timed_out = op.compared_unequal && calm_.Covers(op.invoked, op.returned);
      if (!op.ok() && !timed_out) continue;
      ++findings_.Row(kFairness).checked;
      const Position later = FindOvertaker(queue, waiter);
      if (later == kNowhere) continue;
      findings_.Violated(kFairness, {later, waiter}, [&] {
        return Called(history_, Op(later)) + " by client " + std::to_string(Op(later).client) +
               " overtook " + Called(history_, op) + " by client " + std::to_string(op.client) +
               ", which had been queued " + Duration(Op(later).invoked - op.queued) +
               " before it began and was still waiting";
      });
    }
  }

  Position FindOvertaker(const QueueOperations& queue, Position waiter) const {
    const Operation& op = Op(waiter);
    auto later = std::partition_point(queue.acquired.begin(), queue.acquired.end(),
                                      [&](Position at) { return Op(at).invoked <= op.queued; });
    for (; later != queue.acquired.end() && Op(*later).invoked < op.returned; ++later) {
      if (Op(*later).deadline == kNever) continue;  // it took the key without queueing
      const bool first = op.ok() ? Token(*later) < Token(waiter)
                                 : Op(*later).returned < std::min(op.deadline, op.returned);
      if (first) return *later;
    }
    return kNowhere;
  }

  void CheckHandovers(const QueueOperations& queue) {
    const Timed timed(findings_, kHandover);
    std::vector<Time> acquired;
    acquired.reserve(queue.acquired.size());
    for (const Position at : queue.acquired) acquired.push_back(Op(at).returned);
    std::sort(acquired.begin(), acquired.end());
    for (const Position release : queue.releases) {
      const Operation& op = Op(release);
      const Time due = op.returned + kHandoverLimit;
      if (!calm_.Covers(op.invoked, due)) continue;
      ++findings_.Row(kHandover).checked;
      const auto next = std::upper_bound(acquired.begin(), acquired.end(), op.invoked);
      if (next != acquired.end() && *next <= due) continue;
      const auto waiter =
          std::find_if(queue.waiters.begin(), queue.waiters.end(), [&](Position at) {
            return Op(at).queued < op.returned && std::min(Op(at).deadline, Op(at).returned) > due;
          });
      if (waiter == queue.waiters.end()) continue;
      findings_.Violated(kHandover, {release, *waiter}, [&] {
        return Called(history_, op) + " succeeded, but no client took over within " +
               Duration(kHandoverLimit) + " although " + Called(history_, Op(*waiter)) +
               " was waiting and no fault was active";
      });
    }
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  const Calm calm_;
};

}  // namespace

void CheckQueues(const Index& index, const WhiteBoxOptions& options, Findings& findings) {
  Queues(index, options, findings).Check();
}

}  // namespace quorate::check
