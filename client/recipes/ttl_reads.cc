#include "client/recipes/ttl_reads.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "client/common/fnv.h"
#include "client/proto/limits.h"
#include "client/proto/record_digest.h"
#include "client/recipes/calls.h"

namespace quorate::internal {
namespace {

// A node of 0.22.0 reports a TTL without its deadline. No key has this one, so it always conflicts.
constexpr std::uint64_t kUnreportedDeadline = std::numeric_limits<std::uint64_t>::max();

}  // namespace

void TtlReads::Track(std::vector<Item>& items, bool is_scan) {
  const auto records = std::make_shared<std::vector<Record>>(items.size());
  for (std::size_t at = 0; at < items.size(); ++at) {
    KeyTtl& ttl = items[at].ttl;
    Record& record = (*records)[at];
    record.key = items[at].key;
    record.revision = items[at].revision;
    record.deadline_us = ttl.ttl_ && ttl.deadline_us_ == 0 ? kUnreportedDeadline : ttl.deadline_us_;
    ttl.used_ = std::shared_ptr<std::atomic<bool>>(records, &record.used);
  }
  reads_.push_back({records, is_scan});
}

void TtlReads::AddUsedSpans(const Read& read, bool bridges_gaps, std::set<Span>& spans) {
  const auto is_used = [](const Record& record) { return record.used.load(); };
  const std::vector<Record>& records = *read.records;
  auto first = std::find_if(records.begin(), records.end(), is_used);
  while (first != records.end()) {
    auto end = std::next(first);
    if (read.is_scan) {
      end = bridges_gaps ? std::find_if(records.rbegin(), records.rend(), is_used).base()
                         : std::find_if_not(first, records.end(), is_used);
    }
    std::uint64_t digest = 0;
    for (auto record = first; record != end; ++record) {
      const auto input = wire::DigestInput(record->revision, record->deadline_us);
      digest = Fnv1a64({input.data(), input.size()}, digest);
    }
    spans.emplace(first->key, std::prev(end)->key, digest);
    first = std::find_if(end, records.end(), is_used);
  }
}

std::set<TtlReads::Span> TtlReads::UsedSpans(bool bridges_gaps) const {
  std::set<Span> spans;
  for (const Read& read : reads_) AddUsedSpans(read, bridges_gaps, spans);
  return spans;
}

// A digest covers the revision too, so using the TTL of a named key adds no part to the commit.
void TtlReads::AddComparisons(RangeTransaction& commit) const {
  std::set<Span> spans = UsedSpans(/*bridges_gaps=*/false);
  if (spans.empty()) return;
  std::erase_if(commit.when, [&spans](const RangeCompare& compare) {
    const auto span = spans.lower_bound(Span(compare.keys.first, std::string(), 0));
    return compare.target == RangeCompare::Target::kRevision && span != spans.end() &&
           std::get<0>(*span) == compare.keys.first;
  });
  if (commit.when.size() + commit.then.size() + spans.size() > wire::kMaxRangeTransactionParts) {
    spans = UsedSpans(/*bridges_gaps=*/true);
  }
  for (const auto& [first, last, digest] : spans) {
    commit.when.push_back(
        {.keys = first == last ? KeyOrRange(first) : KeyOrRange(Range(first, KeyAfter(last))),
         .target = RangeCompare::Target::kDigest,
         .number = digest});
  }
}

}  // namespace quorate::internal
