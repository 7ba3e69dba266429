// Finds the times at which one follower's fault is the only one.
#pragma once

#include <cstdint>
#include <vector>

#include "jepsen/check/history/history.h"
#include "jepsen/check/invariants/index.h"

namespace quorate::check {

class FollowerFaults {
 public:
  // A node may need the time `recovery` after the end of its fault.
  FollowerFaults(const Index& index, Time recovery);

  // Returns the follower's fault during which the operation began, or null if there is none, if
  // another fault may have affected the operation, or if it is pinned to an impaired node.
  const Fault* OnlyFaultOf(const Operation& op) const;
  // Returns a fault that affects only one follower at that time, or null.
  const Fault* FaultAt(Time time) const;
  // When the leader or more than one follower was impaired for the first time.
  Time FirstWiderFault() const;

 private:
  struct Impairment {
    const Fault* fault = nullptr;
    std::uint32_t follower = 0;  // 0 unless the fault hit one follower and nothing else
    Time caught_up = kNever;     // from then on, its nodes count towards a majority again
    Time recovered = kNever;     // from then on, calls that are pinned to them must succeed too
  };

  bool Excuses(const Impairment& other, std::uint32_t follower, const Operation& op) const;

  Time recovery_;
  std::vector<Impairment> impairments_;
};

}  // namespace quorate::check
