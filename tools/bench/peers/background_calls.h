// The periodic calls of the Kubernetes load. Each cycle of ten ticks has ten counts, a paged list
// of a quarter of the objects, a lease grant and a compaction.
#pragma once

#include <set>

#include "tools/bench/peers/objects.h"

namespace quorate::peers {

class BackgroundCalls {
 public:
  static constexpr std::size_t kTicksPerCycle = 10;

  BackgroundCalls(boost::asio::io_context& loop, const Plan& plan, const Objects& objects)
      : objects_(objects), channel_(loop, plan) {}

  // Starts the calls that are due. The watches have received all events up to `revision`.
  void Tick(std::int64_t revision);
  bool busy() const { return channel_.busy(); }
  // The newest lease, or 0 before the first grant.
  std::int64_t lease() const { return lease_; }
  // The completed calls, as NAME=NUMBER pairs.
  std::string Totals() const;

 private:
  void Count(std::size_t prefix);
  void GrantLease();
  void List(std::size_t quarter, std::int64_t revision);
  void Compact(std::int64_t revision);

  const Objects& objects_;
  Channel channel_;
  std::multiset<std::int64_t> listing_;  // A lower bound on the revision of each running list.
  std::int64_t next_compaction_ = 0;
  std::int64_t compacted_ = 0;
  bool compacting_ = false;
  std::int64_t lease_ = 0;
  std::size_t ticks_ = 0;
  std::size_t counts_ = 0;
  std::size_t leases_ = 0;
  std::size_t lists_ = 0;
  std::size_t compactions_ = 0;
};

}  // namespace quorate::peers
