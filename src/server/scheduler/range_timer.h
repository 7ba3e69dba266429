// Predicts how long a write with a range takes. Its price does not show that, because a key on disk
// may take forty times as long to visit as one in memory.
#pragma once

#include <cstdint>
#include <map>

#include "raft/types.h"
#include "src/server/scheduler/write_demand.h"
#include "src/server/scheduler/write_sender.h"

namespace quorate::server {

// Each new measurement weighs as much as all earlier ones together. A time of zero is valid, so a
// simulation that charges nothing for applying paces no range.
class RangeTimer {
 public:
  // Call it only for long ranges, because the fixed costs of short ones would distort the average.
  void Measure(const WriteUsage& used);
  // Records the price of a range that the sender has completed, or the part that a deferred one
  // read.
  void Remember(const WriteSender& sender, std::uint64_t price, raft::Time now);
  void Forget(const WriteSender& sender) { slow_.erase(sender); }
  void Sweep(raft::Time now);

  raft::Duration TimeFor(std::uint64_t price) const;
  // The price of the sender's recent ranges, which rises at once and falls gradually. Returns 0
  // unless they were slow.
  std::uint64_t SlowPriceOf(const WriteSender& sender) const;

 private:
  struct Slow {
    std::uint64_t price = 0;
    raft::Time until{0};
  };

  // Until the first measurement, a bonus covers a count of about 3,500 keys. A faster guess would
  // let a new leader's first burst of counts delay other writes for longer.
  double micros_ = 1;
  double units_ = 3;
  std::map<WriteSender, Slow> slow_;
};

}  // namespace quorate::server
