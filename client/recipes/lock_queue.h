// One waiter's view of a lock's queue, without I/O. lock_keys.h names the keys.
//
// The lock key alone provides mutual exclusion. The queue only decides who may try to create it:
//
// - A waiter's key is attached to its session. Its ticket is the ID of its first session, or in a
//   shared session the index of its first attempt. Both are log indexes, so the tickets are unique
//   and in order of arrival.
// - A key that is not attached, such as an imported copy, belongs to no waiter. Newcomers join
//   the queue because of it, and then ignore it.
// - A waiter watches only its two neighbours. The first waiter also watches the lock key.
// - A newcomer takes the lock only if the range of the waiters' keys is empty.
// - The `last` key tells a new waiter its predecessor. It is attached to the session of the last
//   waiter. When that waiter leaves, its predecessor sees that and writes the key again. An orderly
//   departure covers this moment with a key that has a TTL.
// - A newcomer whose session is already open tests only that key, which is cheaper than a range.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/range_transaction.h"
#include "quorate/read.h"
#include "quorate/write.h"

namespace quorate::internal {

// A condition that is true if no client waits for the lock.
RangeCompare NoWaiters(std::string_view lock);
// The same without a range. It is also true between the expiry of the last waiter's session
// and the moment when its predecessor notices that.
Compare NoLastWaiter(std::string_view lock);

class LockQueue {
 public:
  LockQueue(std::string_view lock, std::uint64_t ticket);

  const std::string& own_key() const { return own_key_; }
  bool joined() const { return own_revision_ != 0; }
  const std::string& predecessor() const { return predecessor_; }
  bool has_predecessor() const { return !predecessor_.empty(); }
  bool is_first() const { return front_known_ && predecessor_.empty(); }

  // Adds this waiter, whose key gets the value `holder`.
  Transaction Join(std::string_view holder) const;
  void OnJoined(const TransactionReply& reply);
  // The waiter has a new session, and must join again with the same ticket.
  void OnSessionChanged() { own_revision_ = 0; }

  // A neighbour is unknown. Scan the range from BeginScan(), pass on each page, and EndScan().
  bool NeedsScan() const { return !front_known_ || (joined() && !back_known_); }
  Range BeginScan();
  void OnScanned(const ScanPage& page);
  void EndScan();

  // This waiter is the last one, but the `last` key does not say so.
  bool NeedsClaim() const { return joined() && successor_.empty() && last_ticket_ != ticket_; }
  Transaction Claim() const;
  void OnClaimed(const TransactionReply& reply);

  // Reading these keys at one index confirms the view, or shows which part of it is outdated.
  std::vector<std::string> KeysToCheck() const;
  void OnChecked(const std::vector<Item>& found);

  // The keys whose changes matter to this waiter.
  Range WatchedRange() const;
  // Records the state of any key. Revision 0 means that it is absent.
  void Set(std::string_view key, std::string_view value, std::uint64_t revision);

  // If this is true, Leave() should be executed before the session is closed.
  bool MayBeLastOfSeveral() const { return !is_first() && successor_.empty(); }
  Transaction Leave() const;
  // Deletes the waiter's keys, for a session that stays open.
  Transaction Remove() const;

 private:
  void SetFound(const Item& item);
  void SetNeighbour(std::string_view key, bool exists);

  const std::string lock_;
  const std::string prefix_;
  const std::uint64_t number_;
  const std::string ticket_;
  const std::string own_key_;
  const std::string last_key_;

  std::uint64_t own_revision_ = 0;  // of the write that joined; 0: the waiter must join
  std::string predecessor_;         // the key of the nearest waiter ahead; empty: none
  std::string successor_;
  bool front_known_ = false;
  bool back_known_ = false;
  std::string last_ticket_;  // the value of the `last` key
  std::uint64_t last_revision_ = 0;
};

}  // namespace quorate::internal
