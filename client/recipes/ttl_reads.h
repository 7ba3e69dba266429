// The TTLs that one run of a Transact function has read, and which of them it has used. A touch
// changes no revision, so the commit compares the deadlines of the used ones.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "quorate/range_transaction.h"

namespace quorate::internal {

class TtlReads {
 public:
  // Notes every later use of the items' TTLs. The items of a scan must be all keys of a range.
  void Track(std::vector<Item>& items, bool is_scan);

  std::size_t reads() const { return reads_.size(); }
  bool any_used() const { return !UsedSpans(/*bridges_gaps=*/true).empty(); }
  // Completes a commit that has all its other parts.
  void AddComparisons(RangeTransaction& commit) const;

 private:
  struct Record {
    std::string key;
    std::uint64_t revision = 0;
    std::uint64_t deadline_us = 0;
    std::atomic<bool> used{false};
  };
  struct Read {
    std::shared_ptr<std::vector<Record>> records;  // the items may outlive the transaction
    bool is_scan = false;
  };
  // The first and the last of some adjacent keys, and their digest.
  using Span = std::tuple<std::string, std::string, std::uint64_t>;

  // With `bridges_gaps`, each scan has one span, which also covers keys whose TTL was not used.
  std::set<Span> UsedSpans(bool bridges_gaps) const;
  static void AddUsedSpans(const Read& read, bool bridges_gaps, std::set<Span>& spans);

  std::vector<Read> reads_;
};

}  // namespace quorate::internal
