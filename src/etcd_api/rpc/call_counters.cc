#include "src/etcd_api/rpc/call_counters.h"

#include <algorithm>
#include <bit>
#include <functional>

namespace quorate::etcd_api {

void MethodCounters::CountLatency(std::chrono::microseconds latency) {
  const auto micros = static_cast<std::uint64_t>(std::max<std::int64_t>(latency.count(), 1));
  const auto bucket = static_cast<std::size_t>(std::bit_width((micros - 1) / kLowestMicros));
  ++latency_buckets[std::min(bucket, kBuckets)];
  latency_sum_micros += micros;
}

void CallCounters::Add(const CallCounters& other) {
  watches += other.watches;
  for (const auto& [name, more] : other.methods) {
    MethodCounters& sum = methods[name];
    sum.started += more.started;
    std::ranges::transform(sum.ended, more.ended, sum.ended.begin(), std::plus());
    std::ranges::transform(sum.latency_buckets, more.latency_buckets, sum.latency_buckets.begin(),
                           std::plus());
    sum.latency_sum_micros += more.latency_sum_micros;
    sum.received_bytes += more.received_bytes;
    sum.sent_bytes += more.sent_bytes;
  }
}

}  // namespace quorate::etcd_api
