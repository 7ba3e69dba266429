// `quorate-peer-load` measures Redis and any server of the etcd API, including Quorate. Reading
// order:
//   loads.h                      the loads
//   connection.h, tls.h, grpc.h  the socket, its encryption, and gRPC calls over it
//   store.h, etcd.cc, redis.cc   single operations in both protocols
//   closed_loop.cc, paged_list.cc, watchers.cc, locks.cc   one load each
//   channel.h, objects.h         checked calls, and objects like those of Kubernetes
//   object_loads.cc              simple loads over those objects
//   kubernetes.cc                the mixed load, with object_watches.h and background_calls.h
//   main.cc                      the command line
//
// Each load prints one line of NAME=NUMBER pairs, and throws an exception if an answer is wrong.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

#include "tools/bench/histogram.h"
#include "tools/bench/workload.h"

namespace quorate::peers {

using Clock = std::chrono::steady_clock;

// No key may expire during the longest load.
inline constexpr std::int64_t kLeaseSeconds = 200'000;

struct Plan {
  std::string system;
  std::vector<std::uint16_t> ports;  // The connections use them in turn.
  tools::WorkloadSettings workload;
  bool serializable_reads = false;
  bool watch_prefix = false;
  std::size_t clients = 0;
  std::size_t connections = 0;
  std::size_t puts_per_second = 0;
  double seconds = 0;

  Clock::duration duration() const {
    return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
  }
  Clock::duration warm_up() const { return duration() / 5; }
};

// Latencies are recorded in nanoseconds.
inline double Microseconds(const tools::Histogram& latencies, double quantile) {
  return static_cast<double>(latencies.Quantile(quantile)) / 1000;
}

inline std::uint64_t NanosecondsSince(Clock::time_point start) {
  return static_cast<std::uint64_t>(std::chrono::nanoseconds(Clock::now() - start).count());
}

inline double Seconds(std::chrono::duration<double> duration) {
  return duration.count();
}

inline void Require(bool condition, const char* error) {
  if (!condition) throw std::runtime_error(error);
}

// Each client sends its next request when the previous one is answered.
void RunClosedLoop(const Plan& plan);
// Lists the preloaded keys repeatedly, as the Kubernetes API server does.
void RunPagedLists(const Plan& plan);
// Puts at a fixed rate, and measures the delay until each watcher has the event.
void RunWatchers(const Plan& plan);
// Acquires and releases contended locks.
void RunLocks(const Plan& plan);
// Loads, lists, reads or overwrites objects of 2 to 20 kB.
void RunObjectLoad(const Plan& plan);
// Updates those objects in transactions, alongside watches, lists, counts, leases and compactions.
void RunKubernetes(const Plan& plan);

}  // namespace quorate::peers
