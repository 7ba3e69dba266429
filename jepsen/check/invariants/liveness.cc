// Checks that a watcher which can reach a healthy majority catches up within kCatchUpLimit.
//
// A `follow` operation records a watcher's position. It is a violation if an acknowledged change
// is beyond that position, and a majority has since been healthy for the limit without a break.
// A majority counts as healthy and reachable while no fault is active, and while other clients get
// writes and strong reads served, unless `cut-clients` hits the watcher's site. A cut from the
// leader alone counts too, because a watcher may need a strong read before it can continue.
// A watcher that `stays` at a silent node depends on it, so that node must be healthy too.
#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/calm.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kLiveness = "liveness";
constexpr Time kCatchUpLimit = 10'000'000;
// A longer time without a served write or strong read ends a healthy period.
constexpr Time kLongestServiceGap = 2'000'000;

class Liveness {
 public:
  Liveness(const Index& index, const WhiteBoxOptions& options, Findings& findings)
      : index_(index),
        history_(index.history()),
        findings_(findings),
        calm_(index.history(), options.availability_limit_us) {}

  void Check() {
    std::vector<Position> follows;
    for (const Position at : index_.by_return()) {
      if (Op(at).function == Function::kFollow && ShownIndex(Op(at)) != kAbsent) {
        follows.push_back(at);
      }
    }
    if (follows.empty()) return;
    const Timed timed(findings_, kLiveness);
    FindChanges();
    FindCuts();
    FindServedPeriods();
    for (const Position at : follows) CheckPosition(at);
    CheckerResult& row = findings_.Row(kLiveness);
    row.checked += follows.size();
    row.detail = "watchers were at most " + Duration(longest_lag_) + " behind. The limit is " +
                 Duration(kCatchUpLimit) + " with a healthy majority";
  }

 private:
  struct Period {
    Time from = 0;
    Time to = 0;
  };
  struct WatchedChange {
    std::uint64_t index = 0;
    Position first = kNowhere;  // of this and all later changes, the one acknowledged first
  };

  const Operation& Op(Position position) const { return index_.operation(position); }

  bool IsWatched(const Operation& op) const {
    if (history_.model == Model::kElection) return op.acquires();
    return op.function == Function::kWrite || history_.values.number(op.result) != 0;
  }

  void FindChanges() {
    for (const PlacedWrite& write : index_.writes()) {
      if (IsWatched(Op(write.operation))) changes_.push_back({write.index, write.operation});
    }
    for (std::size_t i = changes_.size(); i-- > 1;) {
      Position& earlier = changes_[i - 1].first;
      if (Op(changes_[i].first).returned < Op(earlier).returned) earlier = changes_[i].first;
    }
  }

  void FindCuts() {
    for (const Fault& fault : history_.faults) {
      if (fault.name == "cut-clients") cuts_.push_back(&fault);
    }
    std::ranges::sort(cuts_, {}, &Fault::at);
  }

  // Keeps only the periods that are long enough to matter.
  void FindServedPeriods() {
    std::vector<Period> periods;
    for (const Position at : index_.by_return()) {
      const Operation& op = Op(at);
      const bool strong = op.is_read() && op.level == Level::kStrong &&
                          op.on_unmet != OnUnmet::kServe && !op.is_local_read();
      if (!op.ok() || !(strong || IsAnsweredWrite(op))) continue;
      if (periods.empty() || op.returned - periods.back().to > kLongestServiceGap) {
        periods.push_back({op.returned, op.returned});
      }
      periods.back().to = op.returned;
    }
    std::erase_if(periods, [](const Period& one) { return one.to - one.from < kCatchUpLimit; });
    served_ = std::move(periods);
  }

  // Whether a part of the period exceeds the limit without a cut of this watcher.
  bool WasConnectedLongEnough(std::int64_t client, Period period) const {
    for (const Fault* cut : cuts_) {
      if (client % cut->sites != cut->site) continue;
      if (cut->at > period.to || cut->at - period.from > kCatchUpLimit) break;
      period.from = std::max(period.from, cut->until);
    }
    return period.to - period.from > kCatchUpLimit;
  }

  bool WasHealthyLongEnough(std::int64_t client, Time from, Time to) const {
    return calm_.Covers(to - kCatchUpLimit, to) ||
           std::ranges::any_of(served_, [&](const Period& period) {
             return WasConnectedLongEnough(client,
                                           {std::max(from, period.from), std::min(to, period.to)});
           });
  }

  // The last time at which a fault affected the node of a watcher that stays. Its stream may have
  // broken and moved since then, so this must see each of its operations in order.
  Time UpdateExcuse(const Operation& op) {
    if (!op.stays) return 0;
    Time& excused_until = excused_until_[op.client];
    for (const Fault& fault : history_.faults) {
      if (fault.at > op.returned || std::ranges::count(fault.nodes, op.node) == 0) continue;
      Time until = std::min(fault.until, op.returned);
      // TCP's backoff can prolong the silence of an open connection by as much again.
      if (fault.name == "cut-clients") until = std::min(2 * until - fault.at, op.returned);
      if (until >= op.invoked) excused_until = std::max(excused_until, until);
    }
    return excused_until;
  }

  void CheckPosition(Position at) {
    const Operation& op = Op(at);
    const Time excused_until = UpdateExcuse(op);
    const auto missing =
        std::partition_point(changes_.begin(), changes_.end(),
                             [&](const WatchedChange& one) { return one.index <= ShownIndex(op); });
    if (missing == changes_.end()) return;
    const Operation& change = Op(missing->first);
    const Time lag = op.returned - change.returned;
    longest_lag_ = std::max(longest_lag_, lag);
    const Time due_since = std::max(change.returned, excused_until);
    if (op.returned - due_since <= kCatchUpLimit) return;
    if (!WasHealthyLongEnough(op.client, due_since, op.returned)) return;
    if (!reported_.emplace(op.client, ShownIndex(op)).second) return;
    findings_.Violated(kLiveness, {at, missing->first}, [&] {
      return "the watcher of client " + std::to_string(op.client) + " was still at index " +
             std::to_string(ShownIndex(op)) + " (" + Called(history_, op) + ") " + Duration(lag) +
             " after " + Called(history_, change) + " was acknowledged at index " +
             std::to_string(ShownIndex(change)) +
             ", although a majority was healthy. The limit is " + Duration(kCatchUpLimit);
    });
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  const Calm calm_;
  std::vector<WatchedChange> changes_;  // by index
  std::vector<const Fault*> cuts_;      // by start
  std::vector<Period> served_;
  std::set<std::pair<std::int64_t, std::uint64_t>> reported_;  // watchers and their positions
  std::map<std::int64_t, Time> excused_until_;                 // by watcher
  Time longest_lag_ = 0;
};

}  // namespace

void CheckLiveness(const Index& index, const WhiteBoxOptions& options, Findings& findings) {
  Liveness(index, options, findings).Check();
}

}  // namespace quorate::check
