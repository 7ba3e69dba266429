#include "client/recipes/lock_queue.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "client/recipes/lock_keys.h"

namespace quorate::internal {

namespace {

// The time for the new last waiter to notice that its successor has left.
constexpr std::chrono::milliseconds kDepartureTtl{2000};
// The part of LockOptions::holder that a waiter's key shows.
constexpr std::size_t kMaxWaiterValueBytes = 256;
// Waiters that arrive together have adjacent tickets. Reading a few of those finds the successor
// without a scan, and a connection allows only a few scans at a time.
constexpr std::uint64_t kProbedTickets = 8;

std::string LastWaiterKey(std::string_view lock) {
  return WaiterPrefix(lock).append("last");
}

}  // namespace

// Tickets consist of hexadecimal digits, so they sort before the `last` key.
RangeCompare NoWaiters(std::string_view lock) {
  return RangeCompare::Missing(Range{WaiterPrefix(lock), LastWaiterKey(lock)});
}

Compare NoLastWaiter(std::string_view lock) {
  return Compare::Missing(LastWaiterKey(lock));
}

LockQueue::LockQueue(std::string_view lock, std::uint64_t ticket)
    : lock_(lock),
      prefix_(WaiterPrefix(lock)),
      number_(ticket),
      ticket_(FormatTicket(ticket)),
      own_key_(prefix_ + ticket_),
      last_key_(LastWaiterKey(lock)) {}

// The `then` branch runs if a waiter with a later ticket has joined first.
Transaction LockQueue::Join(std::string_view holder) const {
  const Change add = PutAttached(own_key_, holder.substr(0, kMaxWaiterValueBytes));
  return {.when = {Compare::Value(last_key_, Relation::kGreater, ticket_)},
          .then = {add},
          .otherwise = {Change::Get(last_key_), add, PutAttached(last_key_, ticket_)}};
}

void LockQueue::OnJoined(const TransactionReply& reply) {
  own_revision_ = reply.write.revision;
  predecessor_.clear();
  successor_.clear();
  front_known_ = false;
  back_known_ = !reply.succeeded;
  if (reply.succeeded || reply.results.empty()) return;
  Set(last_key_, ticket_, reply.write.revision);
  // The previous last waiter is the predecessor, which saves a scan of the whole queue.
  const std::string& previous = reply.results.front().value;
  if (previous.size() != ticket_.size() || previous == ticket_) return;
  predecessor_ = prefix_ + previous;
  front_known_ = true;
}

Range LockQueue::BeginScan() {
  Range range{own_key_, own_key_};
  if (!front_known_) {
    predecessor_.clear();
    range.first = prefix_;
  }
  if (joined() && !back_known_) {
    successor_.clear();
    Set(last_key_, "", 0);
    range.last = last_key_ + '\0';
  }
  return range;
}

void LockQueue::OnScanned(const ScanPage& page) {
  for (const Item& item : page.items) SetFound(item);
}

void LockQueue::EndScan() {
  front_known_ = true;
  back_known_ = true;
}

Transaction LockQueue::Claim() const {
  return {.when = {Compare::Revision(last_key_, Relation::kEqual, last_revision_)},
          .then = {PutAttached(last_key_, ticket_)}};
}

void LockQueue::OnClaimed(const TransactionReply& reply) {
  if (reply.succeeded) return Set(last_key_, ticket_, reply.write.revision);
  back_known_ = false;
}

std::vector<std::string> LockQueue::KeysToCheck() const {
  std::vector<std::string> keys;
  if (has_predecessor()) keys.push_back(predecessor_);
  if (!joined()) return keys;
  keys.push_back(own_key_);
  keys.push_back(successor_.empty() ? last_key_ : successor_);
  for (std::uint64_t ahead = 1; successor_.empty() && ahead <= kProbedTickets; ++ahead) {
    keys.push_back(prefix_ + FormatTicket(number_ + ahead));
  }
  return keys;
}

void LockQueue::OnChecked(const std::vector<Item>& found) {
  for (const std::string& key : KeysToCheck()) {
    const auto item = std::ranges::find(found, key, &Item::key);
    if (item == found.end()) {
      Set(key, "", 0);
    } else {
      SetFound(*item);
    }
  }
  // Unlike a watch, these keys may not show that a successor has joined.
  if (NeedsClaim()) back_known_ = false;
}

Range LockQueue::WatchedRange() const {
  const std::string& back = successor_.empty() ? last_key_ : successor_;
  if (has_predecessor()) return RangeSpanning(predecessor_, back);
  // A shortened name sorts before the lock key.
  return lock_ < own_key_ ? RangeSpanning(lock_, back) : RangeSpanning(prefix_, lock_);
}

void LockQueue::Set(std::string_view key, std::string_view value, std::uint64_t revision) {
  if (key == last_key_) {
    last_ticket_ = value;
    last_revision_ = revision;
  } else if (key == own_key_) {
    if (revision != own_revision_) own_revision_ = 0;
  } else if (key.size() == own_key_.size() && key.starts_with(prefix_)) {
    SetNeighbour(key, revision != 0);
  }
}

void LockQueue::SetFound(const Item& item) {
  const bool ignored = !item.attached && item.key != last_key_;
  Set(item.key, item.value, ignored ? 0 : item.revision);
}

void LockQueue::SetNeighbour(std::string_view key, bool exists) {
  if (exists && key < own_key_) {
    if (key > predecessor_) predecessor_ = key;
  } else if (exists) {
    if (successor_.empty() || key < successor_) successor_ = key;
  } else if (key == predecessor_) {
    predecessor_.clear();
    front_known_ = false;
  } else if (key == successor_) {
    successor_.clear();
    back_known_ = false;
  }
}

Transaction LockQueue::Leave() const {
  return {.when = {Compare::Value(last_key_, Relation::kEqual, ticket_)},
          .then = {Change::Put(last_key_, "").Ttl(kDepartureTtl)}};
}

Transaction LockQueue::Remove() const {
  return {.when = {Compare::Value(last_key_, Relation::kEqual, ticket_)},
          .then = {Change::Delete(own_key_), Change::Delete(last_key_)},
          .otherwise = {Change::Delete(own_key_)}};
}

}  // namespace quorate::internal
