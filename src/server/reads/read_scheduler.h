// Shares the read worker. The worker runs its jobs in order, so it gets only a few at a time, and
// the others wait here. Three kinds of jobs take turns, within a kind the users, and within a user
// the connections. Each pays for what its jobs have visited. A get therefore waits for a few pages,
// however many are queued, and a page for about one page of each other user.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/fair_queue.h"
#include "src/server/protocol/read_turn.h"
#include "storage/state/work.h"

namespace quorate::server {

// What a read has visited, whether or not it returns it. Deleted rows count too.
struct ReadWork : storage::Work {
  std::uint64_t lookups = 0;  // point reads and seeks, which cost much more than a step to a row
};

// For the event loop's thread. Costs are in units of single-key lookups.
class ReadScheduler {
 public:
  // No job starts while the running ones have this estimated cost. More would save hand-overs to
  // the worker, but a new get waits behind all of it.
  static constexpr std::size_t kMaxRunningCost = 256;
  // Abandoned jobs count, so that expired deadlines admit no more work.
  static constexpr std::size_t kMaxWaiting = 65'536;
  // Beyond that, a user may still have this many jobs of a kind waiting.
  static constexpr std::size_t kGuaranteedWaiting = 256;

  enum class Kind : std::uint8_t { kKey, kPage, kWatch };
  struct Source {
    Kind kind = Kind::kKey;
    ReadTurn turn;
  };

  std::size_t waiting() const { return queue_.size(); }
  bool Admits(const Source& source) const;
  // If it returns true, a new job needs no Push().
  bool MayStartAtOnce() const { return queue_.empty() && running_cost_ < kMaxRunningCost; }
  void Push(const Source& source, std::uint64_t ticket);
  // Returns the ticket of a job that may start now.
  std::optional<std::uint64_t> Pop();

  void OnStarted(std::size_t estimate);
  void OnFinished(const Source& source, std::size_t estimate, const ReadWork& work);

 private:
  // A kind's turn can fill the worker once, so gets run in batches between pages.
  static constexpr std::int64_t kCostPerKindTurn = 256;
  // The turns of users and connections are shorter, so that several share each batch.
  static constexpr std::int64_t kCostPerTurn = 16;
  using ByCaller = FairQueue<ReadTurn::Caller, Fifo<std::uint64_t>, kCostPerTurn>;
  using ByOwner = FairQueue<ReadTurn::Owner, ByCaller, kCostPerTurn>;

  FairQueue<Kind, ByOwner, kCostPerKindTurn> queue_;
  std::size_t running_cost_ = 0;
};

// What a read counts against its user's quota of bytes per second.
std::uint64_t QuotaBytesOf(const ReadWork& work);

}  // namespace quorate::server
