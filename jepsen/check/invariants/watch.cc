// Checks watches: each change is delivered once and in log order, and none is missing from the
// index range that a page covers.
//
// The checker first reconstructs the log from the acknowledged writes and the delivered changes.
// Then each page must contain all known changes in its range, each change must come from a write,
// and each read must match the state that the changes up to its index produce.
#include <algorithm>
#include <string>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kWatch = "watch";

struct Change {
  std::uint64_t index = 0;
  Value key = kNil;
  Value value = kNil;        // kNil if the key was deleted or expired
  Position from = kNowhere;  // the write, or else a watch that received the change
};

bool IsBefore(const Change& a, const Change& b) {
  return std::tie(a.index, a.key) < std::tie(b.index, b.key);
}
bool IsSame(const Change& a, const Change& b) {
  return a.index == b.index && a.key == b.key;
}

class Watches {
 public:
  Watches(const Index& index, Findings& findings)
      : index_(index), history_(index.history()), findings_(findings) {}

  void Check() {
    const Timed timed(findings_, kWatch);
    Collect();
    for (const Position at : watches_) {
      CheckPage(at);
      CheckAge(at);
    }
    Replay();
    findings_.Row(kWatch).checked += watches_.size();
    findings_.Row(kWatch).detail =
        "pages of " + std::to_string(log_.size()) + " changes: each delivered once and in order";
  }

 private:
  using Keys = std::unordered_map<Value, Value>;

  const Operation& Op(Position position) const { return index_.operation(position); }
  std::uint64_t Number(Value value) const {
    return static_cast<std::uint64_t>(history_.values.number(value));
  }

  void Collect() {
    for (const PlacedWrite& write : index_.writes()) {
      const Operation& op = Op(write.operation);
      if (op.function == Function::kDelete && Number(op.result) == 0) continue;  // there was no key
      log_.push_back({write.index, op.key, Made(history_.values, op), write.operation});
    }
    for (Position at = 0; at < history_.operations.size(); ++at) {
      const Operation& op = Op(at);
      if (op.function == Function::kWrite) writes_.emplace(op.value, at);
      const bool removes_key = op.function == Function::kDelete || op.ttl_us != kAbsent;
      if (op.outcome == Outcome::kInfo && removes_key) maybe_deleted_.insert(op.key);
      if (!op.is_page() || ShownIndex(op) == kAbsent) continue;
      watches_.push_back(at);
      const std::vector<Change> delivered = ChangesOf(at);
      log_.insert(log_.end(), delivered.begin(), delivered.end());
    }
    std::stable_sort(log_.begin(), log_.end(), IsBefore);  // so writes stay before watches
    log_.erase(std::unique(log_.begin(), log_.end(), IsSame), log_.end());
  }

  std::vector<Change> ChangesOf(Position at) const {
    const ValueTable& values = history_.values;
    std::vector<Change> delivered;
    for (const Value change : values.items(Op(at).result)) {
      delivered.push_back(
          {Number(values.item(change, 0)), values.item(change, 1), values.item(change, 2), at});
    }
    return delivered;
  }

  // A page must contain exactly the known changes in its index range.
  void CheckPage(Position at) {
    const std::uint64_t after = Number(Op(at).value);
    const std::uint64_t through = ShownIndex(Op(at));
    std::vector<Change> delivered = ChangesOf(at);
    const auto report = [&](const Change& change, const std::string& reason,
                            std::string_view cause = {}) {
      Violated(at, change.from, "received " + Show(change) + reason, cause);
    };
    for (std::size_t i = 0; i < delivered.size(); ++i) {
      const Change& change = delivered[i];
      if (change.index <= after) {
        return report(change, " again: it had resumed after index " + std::to_string(after),
                      kWatchRepeat);
      }
      if (change.index > through) {
        return report(change, ", but its page ends at index " + std::to_string(through));
      }
      if (i > 0 && change.index < delivered[i - 1].index)
        return report(change, " after a later change");
    }
    std::sort(delivered.begin(), delivered.end(), IsBefore);
    const auto twice = std::adjacent_find(delivered.begin(), delivered.end(), IsSame);
    if (twice != delivered.end()) return report(*twice, " twice", kWatchRepeat);
    auto next = delivered.begin();  // every delivered change is in log_
    for (auto known =
             std::upper_bound(log_.begin(), log_.end(), Change{after, ~Value{0}}, IsBefore);
         known != log_.end() && known->index <= through; ++known, ++next) {
      if (next == delivered.end() || !IsSame(*next, *known)) {
        return Violated(at, known->from,
                        "did not receive " + Show(*known) + Source(*known) +
                            ", but its page claims to be complete from " + std::to_string(after) +
                            " to " + std::to_string(through),
                        kWatchGap);
      }
      if (next->value != known->value) {
        return Violated(at, known->from,
                        "received " + Show(*next) + " instead of " + Show(*known) + Source(*known));
      }
    }
  }

  // A clock that runs fast or jumps breaks the clock assumption, and overstates a wait.
  bool ClockWasFaulted(const Operation& op) const {
    return std::ranges::any_of(history_.faults, [&](const Fault& fault) {
      return fault.name.starts_with("boot-") && fault.at <= op.returned &&
             fault.until >= op.invoked && std::ranges::count(fault.nodes, op.certificate.node) != 0;
    });
  }

  // The age of a page counts back from the end of the time that the node held the request.
  void CheckAge(Position at) {
    const Operation& op = Op(at);
    const Certificate& claim = op.certificate;
    if (claim.age_us == kAbsent) return;
    const Time waited = ClockWasFaulted(op) ? 0 : static_cast<Time>(claim.waited_us);
    const Time complete_until = op.invoked + waited - static_cast<Time>(claim.age_us);
    const FirstSight sight = index_.SightAbove(ShownIndex(op));
    if (sight.at >= complete_until) return;
    Violated(at, sight.operation,
             "waited for " + Duration(static_cast<Time>(claim.waited_us)) +
                 " and then claimed a staleness of at most " +
                 Duration(static_cast<Time>(claim.age_us)) + ", but missed index " +
                 std::to_string(ShownIndex(Op(sight.operation))) + ", shown " +
                 Duration(complete_until - sight.at) + " before that");
  }

  // Replays the log, and checks the origin of each change and the result of each read.
  void Replay() {
    std::vector<Position> reads;
    for (const Level level : {Level::kStrong, Level::kBounded, Level::kSession, Level::kEventual}) {
      reads.insert(reads.end(), index_.reads(level).begin(), index_.reads(level).end());
    }
    std::sort(reads.begin(), reads.end(),
              [&](Position a, Position b) { return ShownIndex(Op(a)) < ShownIndex(Op(b)); });
    auto read = reads.begin();
    for (const Change& change : log_) {
      for (; read != reads.end() && ShownIndex(Op(*read)) < change.index; ++read) CheckRead(*read);
      if (Op(change.from).is_page()) CheckOrigin(change);
      if (change.value == kNil) {
        keys_.erase(change.key);
      } else {
        keys_[change.key] = change.value;
      }
    }
    for (; read != reads.end(); ++read) CheckRead(*read);
  }

  // Checks a change that no acknowledged write explains.
  void CheckOrigin(const Change& change) {
    const auto report = [&](Position write, const std::string& reason) {
      Violated(change.from, write, "received " + Show(change) + reason);
    };
    if (change.value == kNil) {
      if (!MayBeDeleted(change.key)) report(kNowhere, ", but no client deleted it");
      return;
    }
    const Position write = WriteOf(change.key, change.value);
    if (write == kNowhere || Op(write).invoked > Op(change.from).returned) {
      report(write, ", which no client had written");
    } else if (Op(write).outcome == Outcome::kFail) {
      report(write, ", but " + Called(history_, Op(write)) + " was reported as not executed");
    } else if (Op(write).ok() || !placed_.insert(write).second) {
      report(write, ", but " + Called(history_, Op(write)) + " took effect at another index too");
    }
  }

  void CheckRead(Position at) {
    const Operation& read = Op(at);
    if (read.key != kNil) return CheckValue(at, read.key, read.result);
    Keys shown;
    for (const Value item : history_.values.items(read.result)) {
      shown.emplace(history_.values.item(item, 0), history_.values.item(item, 1));
    }
    for (const auto& [key, value] : shown) CheckValue(at, key, value);
    for (const auto& [key, value] : keys_) {
      if (!shown.contains(key)) CheckValue(at, key, kNil);
    }
  }

  void CheckValue(Position at, Value key, Value shown) {
    const auto found = keys_.find(key);
    const Value known = found == keys_.end() ? kNil : found->second;
    if (shown == known || (shown == kNil && MayBeDeleted(key))) return;
    const Position write = WriteOf(key, shown);
    // A write with an unknown outcome that no watch received may explain the value.
    if (write != kNowhere && Op(write).outcome == Outcome::kInfo && !placed_.contains(write))
      return;
    findings_.Violated(
        Name(Op(at).level), {at, WriteOf(key, known)},
        [&] {
          const ValueTable& values = history_.values;
          return Called(history_, Op(at)) + " at index " + std::to_string(ShownIndex(Op(at))) +
                 " found " + values.Show(shown) + " in " + PlainText(values, key) +
                 ", but the changes up to that index leave " + values.Show(known);
        },
        kWrongValue);
  }

  // Whether the key may be absent without an acknowledged delete.
  bool MayBeDeleted(Value key) const {
    const auto found = keys_.find(key);
    const Position write = found == keys_.end() ? kNowhere : WriteOf(key, found->second);
    return maybe_deleted_.contains(key) || (write != kNowhere && Op(write).ttl_us != kAbsent);
  }

  Position WriteOf(Value key, Value value) const {
    const auto found = writes_.find(value);
    return found == writes_.end() || Op(found->second).key != key ? kNowhere : found->second;
  }

  void Violated(Position at, Position other, const std::string& what, std::string_view cause = {}) {
    findings_.Violated(
        kWatch, {at, other}, [&] { return Called(history_, Op(at)) + ' ' + what; }, cause);
  }

  // "k1 = v7 at index 9"
  std::string Show(const Change& change) const {
    return PlainText(history_.values, change.key) + " = " + history_.values.Show(change.value) +
           " at index " + std::to_string(change.index);
  }
  std::string Source(const Change& change) const {
    return " (" + Called(history_, Op(change.from)) + ')';
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  std::vector<Position> watches_;
  std::vector<Change> log_;                     // by index, then key
  std::unordered_map<Value, Position> writes_;  // by value, which is unique
  // Keys that a delete or a TTL write with an unknown outcome may have removed.
  std::unordered_set<Value> maybe_deleted_;
  Keys keys_;                            // the state at the current point of the replay
  std::unordered_set<Position> placed_;  // writes with an unknown outcome that are in log_
};

}  // namespace

void CheckWatch(const Index& index, Findings& findings) {
  Watches(index, findings).Check();
}

}  // namespace quorate::check
