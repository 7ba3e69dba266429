// Records the calls of one run, and gives them the faults of its plan.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

// A lease, a session or a TTL that got no pause, because it exceeds FaultPlan::max_pause.
struct LongLease {
  std::string key;
  std::chrono::seconds time_left{0};
};

// A lock, an election, or another key that a session, a lease or a conditional TTL has held.
struct Holding {
  std::string key;
  std::uint64_t handovers = 0;
  bool was_paused = false;  // until one of its holders had lost it
};

struct RunRecord {
  std::vector<CallRecord> calls;  // the latest ones, and all that had a fault
  FaultCounts candidates;         // for seeds
  std::vector<LongLease> long_leases{};
  Clock::duration longest_lease{};  // of those that could have a pause
  Clock::duration length{};
  std::vector<Holding> holdings{};

  std::vector<Fault> Faults() const;
};

// Not thread-safe.
class CallLog {
 public:
  explicit CallLog(FaultPlan plan = {})
      : plan_(std::move(plan)), counts_at_sites_(plan_.listed().size()) {}

  const FaultPlan& plan() const { return plan_; }
  RunRecord Record() const;
  Clock::duration Elapsed() const { return Clock::now() - started_; }

  std::shared_ptr<CallRecord> Add(const CallText& text, bool is_minor);
  // Adds a minor record without a site, which does not affect the choice of faults.
  std::shared_ptr<CallRecord> AddUncounted(const CallText& text);
  // Returns true if the call gets this fault. Each call gets at most one. Seeds draw from fewer
  // candidates than sites have, so that a seed keeps its meaning across releases.
  bool Offer(CallRecord& call, Candidate candidate, bool to_seeds = true);
  void AddShortLease(Clock::duration time_left);
  void AddLongLease(const std::string& key, Clock::duration time_left);

 private:
  FaultPlan plan_;
  std::vector<std::uint32_t> counts_at_sites_;  // for each listed fault
  Clock::time_point started_ = Clock::now();
  std::unordered_map<std::uint64_t, std::uint32_t> counts_;  // by the hash of operation and key
  FaultCounts candidates_;
  std::deque<std::shared_ptr<CallRecord>> calls_;
  std::vector<LongLease> long_leases_;
  Clock::duration longest_lease_{};
};

}  // namespace quorate::testing::internal
