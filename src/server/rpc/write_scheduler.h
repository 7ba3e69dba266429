// Decides when writes enter the log. Entries are applied in order, so every write waits for all
// entries before it. The scheduler bounds the worst-case cost (write_cost.h) of those entries.
//
// Renewals, small writes and large writes have separate limits, so none of them waits in a queue
// for writes of another class. Within a class, users take turns by cost (start-time fair queuing),
// and so do the connections of one user.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <unordered_map>

#include "raft/types.h"

namespace quorate::server {

enum class WriteClass : std::uint8_t { kRenewal, kSmall, kLarge };

// For the event loop's thread.
class WriteScheduler {
 public:
  using Ticket = std::uint64_t;

  static constexpr std::uint64_t kMaxSmallCost = 32'000;
  // By class, the cost that may be in the log. A single write always fits. A sender with nothing in
  // the log may add a renewal or a small write up to one and a half times the limit.
  static constexpr std::array<std::uint64_t, 3> kLimits = {128'000, 320'000, 384'000};

  // Most values are far below the maximum size. Costs up to kMaxDiscountedCost are therefore
  // divided by kDiscount, except for kCautionTime after a write whose counted cost reached
  // kCautionCost and 1/kCautionShare of its worst case. A batch of small values stays below that.
  static constexpr std::uint64_t kDiscount = 6;
  static constexpr std::uint64_t kMaxDiscountedCost = 256'000;
  static constexpr std::uint64_t kCautionCost = 1'000;
  static constexpr std::uint64_t kCautionShare = 16;
  static constexpr raft::Duration kCautionTime = std::chrono::minutes(1);

  // After a write whose counted cost reached kRestCost, the next large write of its user waits for
  // as long as that one took, up to kMaxRest. Others get several turns meanwhile.
  static constexpr std::uint64_t kRestCost = 128'000;
  static constexpr raft::Duration kMaxRest = std::chrono::seconds(1);
  // A rest lasts up to this much longer while the write is being flushed. Another such write would
  // block the applier until the flush ends.
  static constexpr raft::Duration kMaxFlushWait = std::chrono::seconds(5);

  // The keep-alive of a lease may have to check the lease's keys, but that rarely takes long. Such
  // writes are trusted: their cost omits the check, and a user may have kMaxTrustedWrites in the
  // log. If the counted cost of one exceeds kMaxSmallCost, that user's are large for kDemotionTime.
  static constexpr std::size_t kMaxTrustedWrites = 4;
  static constexpr raft::Duration kDemotionTime = std::chrono::minutes(1);

  // The writes of one sender start in order.
  struct Sender {
    std::uint64_t connection = 0;
    std::uint64_t caller = 0;  // of a gateway
    // Writes that may overtake others have a sender for each class.
    std::optional<WriteClass> unordered{};
    std::string user{};    // empty: the sender takes turns on its own
    bool trusted = false;  // each user has one such sender
    friend bool operator<(const Sender& a, const Sender& b) {
      return std::tie(a.connection, a.caller, a.unordered, a.user, a.trusted) <
             std::tie(b.connection, b.caller, b.unordered, b.user, b.trusted);
    }
  };

  // `renews` is true for a keep-alive or a single touch.
  static WriteClass ClassOf(std::uint64_t cost, bool renews);

  // Returns true if the write may enter the log now. Otherwise it is queued, and Next() returns it
  // later.
  bool Add(const Sender& sender, Ticket ticket, std::uint64_t cost, WriteClass type);
  // Returns a queued write that may enter the log now.
  std::optional<Ticket> Next();
  // Ends the rests and the caution whose time is over. Call it before Next().
  void SetTime(raft::Time now, bool flushing = false);
  // The end of the next rest.
  raft::Time NextDeadline() const;
  // Records that a started write was executed, rejected or dropped. Returns its user, if the ticket
  // is known. Call SetTime() first if `counted_cost` reaches kCautionCost.
  std::optional<std::string> Finish(Ticket ticket, std::uint64_t counted_cost = 0);
  // Finishes all started writes. After a change of leader their outcome may never be reported.
  void FinishAll();

  std::size_t queued() const { return queued_; }

 private:
  struct Write {
    Ticket ticket = 0;
    std::uint64_t cost = 0;
    std::size_t type = 0;  // a WriteClass
  };
  using Turns = std::array<std::uint64_t, 3>;  // by class, the virtual time of the next turn
  struct User {
    Turns turns{};
    std::size_t queues = 0;
    std::size_t rests = 0;  // of all those queues
  };
  struct Queue {
    std::list<Write> writes;
    std::size_t running = 0;
    std::size_t rests = 0;  // its entries in resting_
    bool ready = false;     // it is in Class::ready
    bool trusted = false;
    User* user = nullptr;
    Turns turns{};  // used if there is no user
  };
  using Queues = std::map<Sender, Queue>;
  struct Class {
    // Queues whose first write waits only for this class's limit, by the virtual time of their
    // turn.
    std::multimap<std::uint64_t, Queues::iterator> ready;
    std::uint64_t running_cost = 0;
    std::uint64_t virtual_time = 0;
  };
  struct Running {
    Queues::iterator queue;
    Write write;
    std::uint64_t charged = 0;
    raft::Time since;
  };

  void DemoteIfDue(const Sender& sender, Write& write) const;
  std::uint64_t ChargeFor(const Write& write) const;
  bool Fits(const Queue& queue, const Write& write) const;
  static bool MustRest(const Queue& queue, const Write& write);
  void StartRest(Queues::iterator queue, raft::Duration duration);
  void Start(Queues::iterator queue, const Write& write);
  // Lets the queue's first write wait for its turn, or removes a queue that is no longer needed.
  void Update(Queues::iterator queue);

  Queues queues_;  // of senders that rest, or have queued or running writes
  std::map<std::string, User> users_;
  std::array<Class, 3> classes_;
  std::unordered_map<Ticket, Running> running_;
  std::multimap<raft::Time, Queues::iterator> resting_;  // by the end of the rest
  std::map<std::string, raft::Time> demoted_until_;      // by user
  std::size_t queued_ = 0;
  raft::Time now_{0};
  raft::Time cautious_until_{0};
};

}  // namespace quorate::server
