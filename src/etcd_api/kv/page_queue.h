// Reads scan pages on this thread if possible, and otherwise on a connection of their own, so that
// they do not delay the user's small calls. Either way, only a few pages of a user run at once. The
// others wait here, and the port's connections take turns.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "base/fair_queue.h"
#include "quorate/handler.h"
#include "quorate/read.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

class PageQueue : public std::enable_shared_from_this<PageQueue> {
 public:
  struct Page {
    ExchangePtr exchange;
    Range range;
    ScanOptions options;          // the timeout starts when the page's turn comes
    std::uint64_t kept_view = 0;  // see MemberClient
    Handler<ScanPage> done;       // called later, unless the call has ended by its turn
    std::optional<Call::Clock::time_point> waits_since{};  // set by the queue
  };

  explicit PageQueue(std::size_t running_per_user) : running_per_user_(running_per_user) {}

  void Read(Page page);

 private:
  struct Lane {
    std::shared_ptr<gateway::Scanner> scanner;  // null until a page needs the client library
    FairQueue<const ConnectionUsage*, Fifo<Page>, 1> waiting;
    std::size_t running = 0;
  };

  void StartWaiting(const gateway::UserClient* user);
  void Run(Page page);
  void Finish(Page& page, Result<ScanPage> result);
  std::optional<ScanPage> TryLocalPage(const Page& page);

  const std::size_t running_per_user_;
  std::map<const gateway::UserClient*, Lane> lanes_;  // of the users that have pages
  // The hashes of ranges that were too long to count on this thread. Clients repeat their counts.
  std::array<std::size_t, 256> long_ranges_{};
};

}  // namespace quorate::etcd_api::kv
