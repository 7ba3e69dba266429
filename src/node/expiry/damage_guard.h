// Keeps the leader's own commands away from damaged data.
//
// A command that fails to read stops the applier, and with it all writes. The guard therefore reads
// first what a command would read, and defers the work that fails. All other work continues.
//
// The rows of history and of idempotency results are read in sequence, which is cheap, so they are
// checked on an intact database too. Keys, leases and sessions would need a second lookup for each
// key, so they are checked only while the database is known to be corrupt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "storage/state/commands/upkeep_reads.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// It remembers what has failed, so that each round reads a bounded amount and still gets further.
// It forgets that when the corruption ends, and after a pause. For the applying thread.
class DamageGuard {
 public:
  // The largest number of EndSessions commands in a round.
  static constexpr std::size_t kMaxSessionSteps = 4;

  DamageGuard();

  // Call it before each round. Only that round may use `state`.
  void BeginRound(const storage::StateMachine& state, std::uint64_t clock_us);
  // True if the database was known to be corrupt when the round began.
  bool corrupt() const { return corrupt_; }
  // True if some work may be waiting for a repair.
  bool defers() const { return corrupt_ && memory_.failures > 0; }

  // These two visit an index from the deadline `from_us` on, until `visit` returns false. They
  // leave out what cannot be removed, and may end early. The error is that of the index.
  using KeyVisitor = std::function<bool(std::uint64_t deadline_us, std::string_view key)>;
  using LeaseVisitor = std::function<bool(std::uint64_t deadline_us, std::uint64_t id)>;
  storage::Status ForEachKey(const storage::ReadableState& view, std::uint64_t from_us,
                             const KeyVisitor& visit);
  storage::Status ForEachLease(const storage::ReadableState& view, std::uint64_t from_us,
                               const LeaseVisitor& visit);
  bool MayEndSession(const storage::ReadableState& view, std::uint64_t id);
  // Returns how many of `steps` MaintainHistory commands may be proposed.
  std::size_t LimitHistorySteps(const storage::ReadableState& view, std::size_t steps);
  bool MayForgetResults(const storage::ReadableState& view, bool backlog);

 private:
  enum class Verdict : std::uint8_t { kReadable, kDeferred, kUndecided };

  // What one round has read for one kind of work.
  struct Effort {
    std::size_t rows = 0;
    std::size_t bytes = 0;
    std::size_t failures = 0;
    bool exhausted() const;
  };
  // The findings since the last retry.
  struct Memory {
    // All earlier rows of these indexes are deferred.
    std::uint64_t keys_from_us = 0;
    std::uint64_t leases_from_us = 0;
    std::set<std::pair<std::uint64_t, std::uint64_t>> keys;  // deadline and hash
    std::set<std::uint64_t> leases;
    std::set<std::uint64_t> sessions;
    bool history = false;
    bool results = false;
    std::uint64_t failures = 0;
  };
  // Leases or sessions.
  struct Owners {
    storage::AttachedKeyWindow::RowName row_name = nullptr;
    std::size_t reach = 0;  // the most keys of one owner that a round's commands read
    // By ID, for the checks that could not be completed at once. Retries continue there too.
    std::map<std::uint64_t, std::string> next_keys{};
  };

  template <typename Scan, typename Check, typename Visit>
  storage::Status WalkIndex(std::uint64_t from_us, std::uint64_t& resume_us, const Effort& effort,
                            const Scan& scan, const Check& check, const Visit& visit);
  // Sets `due_us` to the time of the next check if it returns true.
  bool NeedsCheck(std::uint64_t& due_us, bool backlog) const;
  Verdict CheckKey(const storage::ReadableState& view, std::uint64_t deadline_us,
                   std::string_view key, Effort& effort);
  Verdict CheckLease(const storage::ReadableState& view, std::uint64_t id, Effort& effort);
  Verdict CheckAttachedKeys(const storage::ReadableState& view, Owners& owners, std::uint64_t id,
                            std::string_view first, Effort& effort);
  Verdict Defer(const storage::Error& error, Effort& effort);
  void Defer(const storage::Error& error);

  const storage::StateMachine* state_ = nullptr;
  std::uint64_t clock_us_ = 0;
  bool corrupt_ = false;
  Effort session_effort_;
  std::uint64_t history_check_due_us_ = 0;
  std::uint64_t results_check_due_us_ = 0;

  Memory memory_;
  Owners leases_;
  Owners sessions_;
  std::uint64_t retried_at_us_ = 0;
  std::uint64_t retry_pause_us_ = 0;
};

}  // namespace quorate::server
