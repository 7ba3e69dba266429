// A gateway repeats a write that exceeded its max_result_bytes. If that write had been deferred,
// the repeat starts with the allowance that was enough, and saves those rounds through the log.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "client/common/fnv.h"
#include "src/server/protocol/request.h"
#include "src/server/scheduler/write_demand.h"

namespace quorate::server {

// For the event loop's thread.
class ExpectedRepeats {
 public:
  // Repeats that never come must not accumulate. Forgetting one costs only another deferral.
  static constexpr std::size_t kMaxEntries = 4'096;

  void Add(const Request& rejected, std::uint64_t allowance) {
    if (allowances_.size() == kMaxEntries) allowances_.clear();
    allowances_.emplace(NameOf(rejected), allowance);
  }

  // Changes nothing unless `request` looks like a repeat.
  void RaiseDemand(const Request& request, WriteDemand& demand) {
    if (allowances_.empty()) return;
    const auto found = allowances_.find(NameOf(request));
    if (found == allowances_.end()) return;
    demand.allowance = std::max(demand.allowance, found->second);
    demand.exceeded = true;
    allowances_.erase(found);
  }

 private:
  using Name = std::pair<std::uint64_t, std::uint64_t>;

  // The repeat may use another connection, and ask for fewer values.
  static Name NameOf(const Request& request) {
    return {Fnv1a64(request.client->user) + request.caller, Fnv1a64(request.key.text())};
  }

  std::multimap<Name, std::uint64_t> allowances_;
};

}  // namespace quorate::server
