// Finds the key for which the most writers compete, in fixed memory. Not thread-safe.
//
// A conflict is a failed comparison whose writer expected a key or a range to be unchanged since it
// had read it. Locks and create-if-absent test for absence or for a value, so they have none. The
// rate of conflicts does not show contention, because two fast writers can have thousands in a
// second. The tracker therefore estimates how many writers lose at the same time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"
#include "storage/state/failed_comparison.h"

namespace quorate::server {

class ConflictTracker {
 public:
  struct Busiest {
    std::string_view key;
    std::uint64_t conflicts = 0;
    std::uint64_t writers = 0;  // at most the number that compete, if each reads again after a loss
  };

  // Ignores a comparison that is not a conflict.
  void Add(const storage::FailedComparison& failed, std::string_view request_id, raft::Time now);
  // The conflicts of this interval.
  std::uint64_t total() const { return total_; }
  // The key with the most writers, and among those the one with the most conflicts.
  Busiest FindBusiest() const;
  void StartInterval();

 private:
  // The conflicts of one compared key or range.
  struct Subject {
    void Vote(const std::string& conflicting);
    std::uint64_t Writers() const;

    std::size_t hash = 0;
    std::uint64_t weight = 0;  // as in HeavyHitters: `conflicts`, plus the weight that it replaced
    std::uint64_t conflicts = 0;
    std::string key{};  // the key of most conflicts, if one has a majority
    std::uint64_t key_lead = 0;
    std::uint64_t newest_expected = 0;
    std::uint64_t changes = 0;   // how often `newest_expected` has risen
    raft::Duration retrying{0};  // the times between the losses of each request ID, added up
    raft::Time retrying_from = raft::Time::max();
    raft::Time retrying_until{0};
  };
  struct Loss {
    std::size_t request = 0;  // the hash of its ID
    raft::Time at{0};
  };

  // Every subject with more than 1/kSubjects of the conflicts is guaranteed an entry.
  static constexpr std::size_t kSubjects = 32;
  // At 10,000 conflicts a second, most losses are still there after a client's backoff of 100 ms.
  static constexpr std::size_t kLosses = 4096;

  Subject& SubjectOf(std::size_t hash);
  void AddRetry(Subject& subject, std::string_view request_id, raft::Time now);

  std::array<Subject, kSubjects> subjects_;
  std::vector<Loss> losses_{kLosses};  // the latest of each request ID, indexed by its hash
  std::uint64_t total_ = 0;
};

}  // namespace quorate::server
