// Counts the keys of ranges without reading their records again each time.
//
// It remembers the counts of the segments that it has scanned, and keeps them current with the
// change log. A change that does not show whether its key existed, as outside the history prefix,
// discards only its own segment. Commands must not use it, because its work depends on memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/state/readable_state.h"
#include "storage/state/watch/change_index.h"
#include "storage/state/watch/change_log.h"
#include "storage/state/work.h"

namespace quorate::storage {

// For one thread and one state machine. An empty `last` means no upper bound.
class RangeCounter {
 public:
  struct Limits {
    std::size_t memory_bytes = 4 << 20;  // beyond this, it forgets everything
    std::size_t segment_keys = 512;
    std::size_t read_bytes = 1 << 20;   // after which a call stops reading records
    std::size_t deleted_keys = 16'384;  // likewise; more than the stored versions of one key
    std::size_t changes = 65'536;       // that a call follows, forwards and backwards
  };
  struct Query {
    const ReadableState& state;
    const ChangeLog& changes;
    raft::Index index = 0;  // of `state`
    raft::Index as_of = 0;  // 0: the same
    std::string_view first;
    std::string_view last;
  };
  struct Part {
    std::uint64_t count = 0;
    std::optional<std::string> resume{};  // the keys from here on have not been counted
  };

  RangeCounter();
  explicit RangeCounter(const Limits& limits);

  // Counts the start of the range, or all of it. Returns nullopt if the state is older than that of
  // an earlier call, or if the change log cannot cheaply lead back to `as_of`.
  Result<std::optional<Part>> Count(const Query& query, Work& work);
  // The cost of following changes and adding segments since the last call, in lookups. It is not
  // part of `work`, which a quota pays for, because the changes may be another user's.
  std::size_t TakeLookups();

 private:
  struct Segment {
    std::string last;
    std::uint64_t count = 0;
  };
  using Segments = std::map<std::string, Segment, std::less<>>;  // disjoint, by their first keys

  void CatchUp(const Query& query);
  Result<Part> CountCurrent(const Query& query, Work& work);
  // Scans from `first` towards `last`, until the segment is full.
  Result<Segment> Scan(const ReadableState& state, std::string_view first, std::string_view last,
                       Work& work) const;
  // The changes that may have added or removed keys of the range after query.as_of.
  std::optional<std::vector<ChangeIndex::Slice>> FindTurnover(const Query& query);
  // The number of keys that [query.first, last) has gained after query.as_of.
  std::optional<std::int64_t> GrowthOf(const Query& query, std::string_view last,
                                       std::vector<ChangeIndex::Slice> turnover);

  Segments::iterator FindContaining(std::string_view key);
  // Where a scan from `key` must end, so that it does not cross the bound of a segment.
  std::string_view NextBound(std::string_view key, std::string_view last);
  void Remember(const std::string& first, const Segment& scanned);
  void Insert(std::string first, Segment segment);
  Segments::node_type Remove(Segments::iterator segment);
  void Clear();

  Limits limits_;
  ChangeIndex turnover_;
  Segments segments_;
  std::size_t bytes_ = 0;
  std::size_t steps_ = 0;
  raft::Index index_ = 0;  // at which all counts hold
};

}  // namespace quorate::storage
