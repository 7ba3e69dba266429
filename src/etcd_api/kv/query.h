// What a Range asks for, and the collector that filters, sorts and limits its records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <vector>

#include "quorate/range_transaction.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/key_space.h"

namespace quorate::etcd_api::kv {

// A transaction that reads at this revision or a lower one fails as compacted, as in etcd.
inline constexpr std::int64_t kAlwaysCompactedRevision = -2;
// Stands for those revisions. No index is below every floor, so this one is always in the future.
inline constexpr std::uint64_t kUnreadableIndex = std::uint64_t{1} << 63;

struct Query {
  RangeRead read{};
  // If not 0, only this many of the first keys are candidates. etcd behaves so if a request has a
  // sort target and a limit, but neither a sort order nor a filter.
  std::uint64_t candidates = 0;
  std::function<bool(const Item&)> filter{};  // applies in addition to the filters of `read`
  bool scans_descending = false;              // the records arrive from the highest key down
};

// The request must be valid.
Query ToQuery(const pb::RangeRequest& request, const KeySpace& keys);

bool PassesFilters(const Query& query, const Item& item);
// False if the keys and their metadata are enough to execute the query.
bool NeedsValues(const Query& query);
// True if the result is the start of the scan, without gaps.
bool ListsAllKeysInOrder(const Query& query);

// Holds no more than `limit` records at a time.
class Collector {
 public:
  // An estimate of the memory that a record needs besides its key and value.
  static constexpr std::size_t kRecordOverhead = 128;
  static std::size_t BytesOf(const Item& item) {
    return item.key.size() + item.value.size() + kRecordOverhead;
  }

  // `query` must outlive the collector. If it has a limit and its records exceed `max_bytes`, the
  // result is only their start: at least one record, and otherwise at most `max_bytes / shares`.
  explicit Collector(const Query& query,
                     std::size_t max_bytes = std::numeric_limits<std::size_t>::max(),
                     std::size_t shares = 1)
      : query_(query), max_bytes_(max_bytes), shortened_bytes_(max_bytes / shares) {}

  // The records must come in the order of their keys, as Query::scans_descending says.
  void Add(Item item);
  // Counts keys that follow, once wanted() is 0.
  void Skip(std::uint64_t keys) { count_ += keys; }
  void Clear();

  // The methods below are for the time after the last Add(). Each step is bounded by its argument.

  // Returns true once the records are in the order of the result.
  bool Sort(std::size_t records);
  // The result without its items.
  RangeResult Summary() const;
  const std::deque<Item>& items() const { return items_; }
  // Removes about `bytes` of the first sorted records.
  std::vector<Item> Take(std::size_t bytes);
  // Does all of the above in one step.
  RangeResult Finish() &&;

  // The most records that can still affect the items of the result.
  std::uint64_t wanted() const;
  std::uint64_t count() const { return count_; }
  std::size_t bytes() const { return bytes_; }

 private:
  void RemoveLast();
  void ShortenToFit();

  const Query& query_;
  const std::size_t max_bytes_;
  const std::size_t shortened_bytes_;
  std::uint64_t limit_ = query_.read.limit;  // lower once the result has been shortened
  // Unless the result is in scan order, the unsorted ones are a heap with the last one on top.
  std::deque<Item> items_;
  std::size_t sorted_ = 0;  // at the end of `items_`
  std::uint64_t count_ = 0;
  bool left_out_ = false;  // a candidate did not fit into the limit
  std::size_t bytes_ = 0;
};

}  // namespace quorate::etcd_api::kv
