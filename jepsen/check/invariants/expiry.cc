// Checks TTLs: a key never expires early, and does not outlive its TTL for long.
//
// Each key is written once. Its TTL starts between the write's invocation and its return. No read
// may miss the key before invocation + TTL, and no strong read may see it long after return + TTL.
#include <algorithm>
#include <string>
#include <unordered_map>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kExpiry = "expiry";
constexpr Time kMaxExpiryDelay = 2'000'000;  // microseconds after the TTL, without faults
// Microseconds that the cluster clock may lose when its leader fails.
constexpr Time kMaxClockLossPerFault = 11'000'000;

class Expiry {
 public:
  Expiry(const Index& index, Findings& findings)
      : index_(index), history_(index.history()), findings_(findings) {}

  void Check() {
    const Timed timed(findings_, kExpiry);
    for (Position at = 0; at < history_.operations.size(); ++at) {
      const Operation& op = history_.operations[at];
      if (op.function == Function::kWrite && op.ok()) writes_[op.key] = at;
    }
    for (const Level level : {Level::kStrong, Level::kBounded, Level::kSession, Level::kEventual}) {
      for (const Position at : index_.reads(level)) CheckRead(at);
    }
    findings_.Row(kExpiry).detail = history_.external
                                        ? "keys do not expire early"
                                        : "keys expire neither early nor long after their TTL";
  }

 private:
  void CheckRead(Position at) {
    const Operation& read = index_.operation(at);
    const auto found = writes_.find(read.key);
    if (found == writes_.end()) return;  // the write was not acknowledged
    const Operation& write = index_.operation(found->second);
    const bool includes_write = ShownIndex(read) >= ShownIndex(write);
    if (!includes_write || write.ttl_us == kAbsent) return;
    if (read.result == kNil && ClockWasFaulted(write.invoked, read.returned)) return;
    ++findings_.Row(kExpiry).checked;
    const auto ttl = static_cast<Time>(write.ttl_us);
    if (read.result == kNil) {
      if (read.returned >= write.invoked + ttl) return;
      return findings_.Violated(
          kExpiry, {at, found->second},
          [&] {
            return Called(history_, read) + " found the key absent " +
                   Duration(read.returned - write.invoked) + " after " + Called(history_, write) +
                   " began, which set a TTL of " + Duration(ttl);
          },
          kExpiredEarly);
    }
    // A weaker level may show an old state, and unknown faults may stop the cluster clock.
    if (read.level != Level::kStrong || history_.external) return;
    const Time late = read.invoked - (write.returned + ttl);
    if (late <= AllowedDelay(write.returned, read.invoked, ttl)) return;
    findings_.Violated(
        kExpiry, {at, found->second},
        [&] {
          return Called(history_, read) + " still found the key that " + Called(history_, write) +
                 " wrote with a TTL of " + Duration(ttl) + ", " + Duration(late) +
                 " after it was due to expire";
        },
        kExpiredLate);
  }

  // Whether a fault changed the boot clock, which is the nodes' only source of elapsed time. Faults
  // of the wall clock excuse nothing.
  bool ClockWasFaulted(Time from, Time to) const {
    return std::ranges::any_of(history_.faults, [&](const Fault& fault) {
      return fault.name.starts_with("boot-") && fault.at <= to && fault.until >= from;
    });
  }

  // The cluster clock stops while there is no leader, so each fault extends the allowed delay.
  Time AllowedDelay(Time from, Time to, Time ttl) const {
    Time allowed = kMaxExpiryDelay + ttl / 500;
    for (const Fault& fault : history_.faults) {
      const Time overlap = std::min(fault.until, to) - std::max(fault.at, from);
      const bool recovering = fault.until < from && from - fault.until < history_.recovery;
      if (overlap >= 0 || recovering) {
        allowed += std::max<Time>(overlap, 0) + history_.recovery + kMaxClockLossPerFault;
      }
    }
    return allowed;
  }

  const Index& index_;
  const History& history_;
  Findings& findings_;
  std::unordered_map<Value, Position> writes_;  // by key
};

}  // namespace

void CheckExpiry(const Index& index, Findings& findings) {
  Expiry(index, findings).Check();
}

}  // namespace quorate::check
