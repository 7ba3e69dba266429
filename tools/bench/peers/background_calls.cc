#include "tools/bench/peers/background_calls.h"

#include <algorithm>
#include <utility>

namespace quorate::peers {

namespace pb = etcd_api::pb;

void BackgroundCalls::Tick(std::int64_t revision) {
  if (ticks_ == 0) next_compaction_ = revision;
  const std::size_t phase = ticks_ % kTicksPerCycle;
  Count(ticks_ % Objects::kPrefixes);
  if (phase == 0) GrantLease();
  if (phase == 3) List(ticks_ / kTicksPerCycle % 4, revision);
  // Kubernetes compacts to the revision that was current one interval earlier.
  if (phase == 8) Compact(std::exchange(next_compaction_, revision));
  ++ticks_;
}

std::string BackgroundCalls::Totals() const {
  return "counts=" + std::to_string(counts_) + " lists=" + std::to_string(lists_) +
         " leases=" + std::to_string(leases_) + " compactions=" + std::to_string(compactions_);
}

void BackgroundCalls::Count(std::size_t prefix) {
  pb::RangeRequest request;
  request.set_key(Objects::PrefixBegin(prefix));
  request.set_range_end(Objects::PrefixEnd(prefix));
  request.set_count_only(true);
  const std::size_t expected = objects_.FirstOf(prefix + 1) - objects_.FirstOf(prefix);
  channel_.Call<pb::RangeResponse>(kRangeMethod, request, [this, expected](const auto& reply) {
    Require(std::cmp_equal(reply.count(), expected), "a count is wrong");
    ++counts_;
  });
}

void BackgroundCalls::GrantLease() {
  pb::LeaseGrantRequest request;
  request.set_ttl(kLeaseSeconds);
  channel_.Call<pb::LeaseGrantResponse>(kLeaseGrantMethod, request, [this](const auto& reply) {
    Require(reply.id() != 0, "a lease has no ID");
    lease_ = reply.id();
    ++leases_;
  });
}

void BackgroundCalls::List(std::size_t quarter, std::int64_t revision) {
  const std::size_t end = objects_.count() * (quarter + 1) / 4;
  const auto entry = listing_.insert(revision);
  const auto on_record = [this, end, entry](std::size_t object, const pb::KeyValue& /*record*/) {
    if (object + 1 < end) return;
    listing_.erase(entry);
    ++lists_;
  };
  objects_.List(channel_,
                {.first = objects_.count() * quarter / 4, .end = end, .on_record = on_record});
}

void BackgroundCalls::Compact(std::int64_t revision) {
  if (!listing_.empty()) revision = std::min(revision, *listing_.begin());
  if (compacting_ || revision <= compacted_) return;
  compacting_ = true;
  compacted_ = revision;
  pb::CompactionRequest request;
  request.set_revision(revision);
  channel_.Call<pb::CompactionResponse>(kCompactMethod, request, [this](const auto& /*reply*/) {
    compacting_ = false;
    ++compactions_;
  });
}

}  // namespace quorate::peers
