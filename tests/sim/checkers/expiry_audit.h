// Checks TTL expiry against the committed log. The audit has its own model of the keys and uses the
// simulation's true time, which no node can read.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "tests/sim/checkers/invariants.h"
#include "tests/sim/state/model_state.h"

namespace quorate::sim {

// The prefix of the keys on which clients set and clear TTLs.
inline constexpr std::string_view kTtlKeyPrefix = "T";

// The cluster clock of a state.
std::uint64_t ClockOf(const ModelState& state);

class ExpiryAudit {
 public:
  // `first` is the state with which the incarnation starts at `now`.
  ExpiryAudit(const ModelState& first, SimTime now);

  // A client learned that the command it sent at `sent` was executed at `index`.
  void OnAnswer(raft::Index index, SimTime sent) { sent_[index] = sent; }

  // Call these two for the whole log in order, and then Check(). `clock_us` is the cluster clock
  // after the entry.
  void Execute(raft::Index index, std::uint64_t clock_us, const wire::Command& command);
  void Expire(const Invariants& log, raft::Index index, std::uint64_t clock_us,
              const wire::Expire& command);
  // Reports a violation unless exactly the expected keys remain, with the expected deadlines.
  void Check(const ModelState& state) const;

  std::uint64_t expired() const { return expired_; }

 private:
  struct KeyLifetime {
    std::uint64_t deadline_us = 0;  // on the cluster clock, or 0 without a TTL
    SimTime not_before{0};          // the earliest allowed expiry in true time, if known
    bool passed_over = false;       // it was due at an Expire that did not name it
  };

  KeyLifetime LifetimeFor(raft::Index index, std::uint64_t clock_us, std::uint64_t ttl_us) const;

  std::map<raft::Index, SimTime> sent_;
  std::map<std::string, KeyLifetime, std::less<>> keys_;
  std::uint64_t expired_ = 0;
};

}  // namespace quorate::sim
