// Counts the calls of the etcd port, over gRPC and JSON. Each thread of the port counts its own,
// and /metrics reports the sum.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "src/etcd_api/rpc/status.h"

namespace quorate::etcd_api {

struct MethodCounters {
  // Bucket i counts latencies up to kLowestMicros << i. One more bucket has no bound.
  static constexpr std::uint64_t kLowestMicros = 50;
  static constexpr std::size_t kBuckets = 21;
  static constexpr std::size_t kCodes = static_cast<std::size_t>(Code::kUnauthenticated) + 1;

  void CountLatency(std::chrono::microseconds latency);

  std::uint64_t started = 0;
  std::array<std::uint64_t, kCodes> ended{};  // indexed by Code
  // The buckets are not cumulative. They stay empty for methods that stream or wait for a lock.
  std::array<std::uint64_t, kBuckets + 1> latency_buckets{};
  std::uint64_t latency_sum_micros = 0;
  std::uint64_t received_bytes = 0;  // these two count Protobuf messages, also for JSON calls
  std::uint64_t sent_bytes = 0;
};

struct CallCounters {
  void Add(const CallCounters& other);

  // The keys are parts of literals, such as "etcdserverpb.KV/Range". All methods that the port does
  // not serve count as "other", so callers cannot add keys.
  std::map<std::string_view, MethodCounters> methods;
  std::size_t watches = 0;  // that are active now
};

}  // namespace quorate::etcd_api
