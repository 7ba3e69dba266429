#include "storage/state/watch/range_counter.h"

#include <iterator>
#include <utility>

#include "storage/state/skip_limit.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kSegmentOverhead = 144;
// A segment that has grown to this multiple of its limit is scanned again, and thereby split.
constexpr std::size_t kMaxSegmentGrowth = 4;
constexpr std::size_t kCounterStepsPerLookup = 64;

bool PrecedesBound(std::string_view key, std::string_view last) {
  return last.empty() || key < last;
}

std::string_view NearerBound(std::string_view one, std::string_view other) {
  return !one.empty() && PrecedesBound(one, other) ? one : other;
}

// 1 if the change created its key, -1 if it deleted the key, and nullopt if that is not known.
std::optional<int> KeysAddedBy(const KeyChange& change) {
  if (!change.record && !change.previous_record) return std::nullopt;
  return (change.record ? 1 : 0) - (change.previous_record ? 1 : 0);
}

}  // namespace

RangeCounter::RangeCounter() : RangeCounter(Limits()) {}

RangeCounter::RangeCounter(const Limits& limits) : limits_(limits), turnover_(KeysAddedBy) {}

Result<std::optional<RangeCounter::Part>> RangeCounter::Count(const Query& query, Work& work) {
  if (query.index < index_) return std::nullopt;
  std::optional<std::vector<ChangeIndex::Slice>> turnover = FindTurnover(query);
  if (!turnover) return std::nullopt;
  CatchUp(query);
  Result<Part> part = CountCurrent(query, work);
  if (!part) return Forward(part);
  const std::optional<std::string>& resume = part->resume;
  const auto growth = GrowthOf(query, resume ? *resume : query.last, *std::move(turnover));
  if (!growth) return std::nullopt;
  part->count -= static_cast<std::uint64_t>(*growth);
  return *std::move(part);
}

std::size_t RangeCounter::TakeLookups() {
  return std::exchange(steps_, 0) / kCounterStepsPerLookup;
}

void RangeCounter::CatchUp(const Query& query) {
  const raft::Index after = std::exchange(index_, query.index);
  if (bytes_ > limits_.memory_bytes || index_ - after > limits_.changes) Clear();
  if (segments_.empty() || after == index_) return;
  std::size_t followed = 0;
  const bool complete = query.changes.ForEach(after, index_, [&](const KeyChange& change) {
    const std::optional<int> added = KeysAddedBy(change);
    const auto found = added == 0 ? segments_.end() : FindContaining(change.key);
    if (found != segments_.end()) {
      std::uint64_t& count = found->second.count;
      count += static_cast<std::uint64_t>(added.value_or(0));
      if (!added || count > kMaxSegmentGrowth * limits_.segment_keys) Remove(found);
    }
    return ++followed <= limits_.changes;
  });
  steps_ += followed;
  if (!complete || followed > limits_.changes) Clear();
}

Result<RangeCounter::Part> RangeCounter::CountCurrent(const Query& query, Work& work) {
  Part part;
  if (!PrecedesBound(query.first, query.last)) return part;
  const SkipLimit deleted(SkipLimit::kOnlyCount);
  Work read;
  std::size_t known = 0;
  std::string position(query.first);
  auto next = segments_.find(position);
  do {
    if (next != segments_.end() && next->first == position &&
        NearerBound(next->second.last, query.last) == next->second.last) {
      part.count += next->second.count;
      position = (next++)->second.last;
      ++known;
    } else if (read.bytes_read >= limits_.read_bytes || deleted.skipped() >= limits_.deleted_keys) {
      part.resume = position;
    } else {
      Result<Segment> scanned = Scan(query.state, position, NextBound(position, query.last), read);
      if (!scanned) return Forward(scanned);
      Remember(position, *scanned);
      part.count += scanned->count;
      position = std::move(scanned->last);
      next = segments_.find(position);
    }
  } while (!part.resume && position != query.last);
  work.Read(read.rows_read, read.bytes_read);
  steps_ += known;
  return part;
}

Result<RangeCounter::Segment> RangeCounter::Scan(const ReadableState& state, std::string_view first,
                                                 std::string_view last, Work& work) const {
  // Each scan counts as this much, so that many tiny gaps end a call too.
  constexpr std::size_t kSeekBytes = 1 << 10;
  const SkipLimit limit(limits_.deleted_keys);
  const std::optional<std::string>& stop = limit.stop(Family::kRecords);
  Segment segment{std::string(last)};
  std::size_t bytes = 0;
  const auto add = [&](std::string_view key, const RecordHead& /*head*/, std::string_view value) {
    if (stop && key >= *stop) return false;
    if (segment.count == limits_.segment_keys || bytes >= limits_.read_bytes) {
      segment.last = key;
      return false;
    }
    bytes += key.size() + value.size();
    ++segment.count;
    return true;
  };
  QUORATE_RETURN_IF_ERROR(state.ForEachHead(first, last, ReadableState::Caching::kBypass, add));
  if (stop && PrecedesBound(*stop, segment.last)) segment.last = *stop;
  work.Read(segment.count, bytes + kSeekBytes);
  return segment;
}

std::optional<std::vector<ChangeIndex::Slice>> RangeCounter::FindTurnover(const Query& query) {
  const raft::Index after = query.as_of != 0 ? query.as_of : query.index;
  auto slices =
      turnover_.Find(query.changes, {query.first, query.last, after, query.index}, limits_.changes);
  steps_ += turnover_.TakeExamined();
  if (!slices) return std::nullopt;
  std::size_t changes = 0;
  for (const ChangeIndex::Slice& slice : *slices) changes += slice.size();
  if (changes > limits_.changes) return std::nullopt;
  return slices;
}

std::optional<std::int64_t> RangeCounter::GrowthOf(const Query& query, std::string_view last,
                                                   std::vector<ChangeIndex::Slice> turnover) {
  std::int64_t growth = 0;
  for (ChangeIndex::Slice& slice : turnover) {
    if (const std::optional<std::int32_t> whole = slice.WeightBelow(last)) {
      growth += *whole;
      continue;
    }
    for (; !slice.empty() && PrecedesBound(slice.front().key, last); slice.PopFront()) {
      ++steps_;
      const KeyChange& change = slice.front();
      if (change.index <= query.as_of || change.index > query.index) continue;
      const std::optional<int> added = KeysAddedBy(change);
      if (!added) return std::nullopt;
      growth += *added;
    }
  }
  return growth;
}

RangeCounter::Segments::iterator RangeCounter::FindContaining(std::string_view key) {
  const auto after = segments_.upper_bound(key);
  if (after == segments_.begin()) return segments_.end();
  return PrecedesBound(key, std::prev(after)->second.last) ? std::prev(after) : segments_.end();
}

std::string_view RangeCounter::NextBound(std::string_view key, std::string_view last) {
  if (const auto around = FindContaining(key); around != segments_.end()) {
    return NearerBound(around->second.last, last);
  }
  const auto after = segments_.upper_bound(key);
  return after == segments_.end() ? last : NearerBound(after->first, last);
}

// The scan of one end of a known segment splits it, because the count of the rest follows.
void RangeCounter::Remember(const std::string& first, const Segment& scanned) {
  if (!PrecedesBound(first, scanned.last)) return;
  if (const auto around = FindContaining(first); around != segments_.end()) {
    const bool is_start = around->first == first;
    if (is_start == (around->second.last == scanned.last)) return;
    auto whole = Remove(around);
    const std::uint64_t rest = whole.mapped().count - scanned.count;
    if (is_start) {
      Insert(scanned.last, {std::move(whole.mapped().last), rest});
    } else {
      Insert(std::move(whole.key()), {first, rest});
    }
  }
  Insert(first, scanned);
}

void RangeCounter::Insert(std::string first, Segment segment) {
  bytes_ += first.size() + segment.last.size() + kSegmentOverhead;
  segments_.emplace(std::move(first), std::move(segment));
}

RangeCounter::Segments::node_type RangeCounter::Remove(Segments::iterator segment) {
  bytes_ -= segment->first.size() + segment->second.last.size() + kSegmentOverhead;
  return segments_.extract(segment);
}

void RangeCounter::Clear() {
  segments_.clear();
  bytes_ = 0;
}

}  // namespace quorate::storage
