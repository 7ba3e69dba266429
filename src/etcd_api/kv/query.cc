#include "src/etcd_api/kv/query.h"

#include <algorithm>
#include <compare>
#include <limits>
#include <string>
#include <utility>

#include "src/etcd_api/kv/selection.h"

namespace quorate::etcd_api::kv {
namespace {

constexpr std::uint64_t kUnlimited = std::numeric_limits<std::uint64_t>::max();

std::uint64_t ZeroIfNegative(std::int64_t number) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(number, 0));
}

SortBy NativeSortTarget(pb::SortTarget::Value target) {
  switch (target) {
    case pb::SortTarget::VERSION:
      return SortBy::kVersion;
    case pb::SortTarget::CREATE:
      return SortBy::kCreateRevision;
    case pb::SortTarget::MOD:
      return SortBy::kRevision;
    case pb::SortTarget::VALUE:
      return SortBy::kValue;
    default:
      return SortBy::kKey;
  }
}

bool HasFilters(const pb::RangeRequest& request) {
  return request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
         request.min_create_revision() != 0 || request.max_create_revision() != 0;
}

bool IsWithin(std::uint64_t revision, std::uint64_t min, std::uint64_t max) {
  return revision >= min && (max == 0 || revision <= max);
}

std::strong_ordering CompareBy(SortBy field, const Item& a, const Item& b) {
  switch (field) {
    case SortBy::kVersion:
      return a.version <=> b.version;
    case SortBy::kCreateRevision:
      return a.create_revision <=> b.create_revision;
    case SortBy::kRevision:
      return a.revision <=> b.revision;
    case SortBy::kValue:
      return a.value <=> b.value;
    case SortBy::kKey:
      break;
  }
  return a.key <=> b.key;
}

// Keys break ties, as they do for the reads of a range transaction.
struct ItemOrder {
  const RangeRead& read;

  bool operator()(const Item& a, const Item& b) const {
    const std::strong_ordering order = CompareBy(read.sort_by, a, b);
    if (std::is_eq(order)) return a.key < b.key;
    return read.descending ? std::is_gt(order) : std::is_lt(order);
  }
};

bool IsInScanOrder(const Query& query) {
  return query.read.sort_by == SortBy::kKey && query.read.descending == query.scans_descending;
}

bool IsFiltered(const Query& query) {
  const RangeRead& read = query.read;
  return query.filter || read.min_revision != 0 || read.max_revision != 0 ||
         read.min_create_revision != 0 || read.max_create_revision != 0;
}

}  // namespace

Query ToQuery(const pb::RangeRequest& request, const KeySpace& keys) {
  Query query{.read = {.keys = Select(keys, request.key(), request.range_end()),
                       .limit = ZeroIfNegative(request.limit()),
                       .keys_only = request.keys_only(),
                       .count_only = request.count_only(),
                       .descending = request.sort_order() == pb::DESCEND,
                       .min_revision = ZeroIfNegative(request.min_mod_revision()),
                       .max_revision = ZeroIfNegative(request.max_mod_revision()),
                       .min_create_revision = ZeroIfNegative(request.min_create_revision()),
                       .max_create_revision = ZeroIfNegative(request.max_create_revision()),
                       .as_of = ZeroIfNegative(request.revision())}};
  RangeRead& read = query.read;
  if (request.max_mod_revision() < 0 || request.max_create_revision() < 0) {
    read.min_revision = kUnlimited;
  }
  if (request.revision() <= kAlwaysCompactedRevision) read.as_of = kUnreadableIndex;
  if (pb::SortOrder_IsValid(request.sort_order())) {
    read.sort_by = NativeSortTarget(request.sort_target());
  }
  if (request.sort_order() == pb::NONE && read.sort_by != SortBy::kKey && read.limit != 0 &&
      !HasFilters(request)) {
    query.candidates = read.limit + 1;
  }
  return query;
}

bool PassesFilters(const Query& query, const Item& item) {
  const RangeRead& read = query.read;
  return IsWithin(item.revision, read.min_revision, read.max_revision) &&
         IsWithin(item.create_revision, read.min_create_revision, read.max_create_revision) &&
         (!query.filter || query.filter(item));
}

bool NeedsValues(const Query& query) {
  return !query.read.keys_only || query.read.sort_by == SortBy::kValue;
}

bool ListsAllKeysInOrder(const Query& query) {
  return IsInScanOrder(query) && !IsFiltered(query);
}

std::uint64_t Collector::wanted() const {
  const RangeRead& read = query_.read;
  if (read.count_only) return 0;
  if (query_.candidates != 0) return query_.candidates - std::min(query_.candidates, count());
  if (read.limit == 0 || !IsInScanOrder(query_)) return kUnlimited;
  if (IsFiltered(query_)) return left_out_ ? 0 : kUnlimited;
  return limit_ - items_.size();
}

void Collector::Add(Item item) {
  const bool candidate = wanted() != 0 && PassesFilters(query_, item);
  ++count_;
  if (!candidate) return;
  if (!NeedsValues(query_)) std::string().swap(item.value);
  const ItemOrder order{query_.read};
  if (limit_ != 0 && items_.size() == limit_) {
    left_out_ = true;
    if (IsInScanOrder(query_) || !order(item, items_.front())) return;
    RemoveLast();
  }
  bytes_ += BytesOf(item);
  items_.push_back(std::move(item));
  if (!IsInScanOrder(query_)) std::push_heap(items_.begin(), items_.end(), order);
  if (limit_ != 0) ShortenToFit();
}

void Collector::RemoveLast() {
  if (!IsInScanOrder(query_)) std::pop_heap(items_.begin(), items_.end(), ItemOrder{query_.read});
  bytes_ -= BytesOf(items_.back());
  items_.pop_back();
}

// The limit only falls, so the records stay the first ones of the full result.
void Collector::ShortenToFit() {
  if (bytes_ <= max_bytes_) return;
  while (bytes_ > shortened_bytes_ && items_.size() > 1) {
    RemoveLast();
    limit_ = items_.size();
    left_out_ = true;
  }
}

void Collector::Clear() {
  limit_ = query_.read.limit;
  items_.clear();
  count_ = 0;
  left_out_ = false;
  bytes_ = 0;
}

bool Collector::Sort(std::size_t records) {
  if (IsInScanOrder(query_)) return true;
  for (; records > 0 && sorted_ < items_.size(); --records) {
    const auto heap_end = items_.end() - static_cast<std::ptrdiff_t>(sorted_++);
    std::pop_heap(items_.begin(), heap_end, ItemOrder{query_.read});
  }
  return sorted_ >= items_.size();
}

RangeResult Collector::Summary() const {
  const bool by_count = !IsFiltered(query_) && !query_.read.count_only;
  return {.count = count_, .more = by_count ? count_ > items_.size() : left_out_};
}

std::vector<Item> Collector::Take(std::size_t bytes) {
  std::vector<Item> taken;
  taken.reserve(std::min(items_.size(), bytes / kRecordOverhead + 1));
  for (const std::size_t before = bytes_; !items_.empty() && before - bytes_ < bytes;) {
    bytes_ -= BytesOf(items_.front());
    taken.push_back(std::move(items_.front()));
    items_.pop_front();
    if (query_.read.keys_only) std::string().swap(taken.back().value);
  }
  return taken;
}

RangeResult Collector::Finish() && {
  Sort(items_.size());
  RangeResult result = Summary();
  result.items = Take(bytes_);
  return result;
}

}  // namespace quorate::etcd_api::kv
