// Reads scan pages on a connection of their own, so that they do not delay the user's small calls.
// A node runs only a few pages per connection at once. The others wait here, and the port's
// connections take turns.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>

#include "quorate/handler.h"
#include "quorate/read.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

class PageQueue : public std::enable_shared_from_this<PageQueue> {
 public:
  struct Page {
    ExchangePtr exchange;
    Range range;
    ScanOptions options;     // the timeout starts when the page's turn comes
    Handler<ScanPage> done;  // not called if the call has ended by then
    std::optional<Call::Clock::time_point> waits_since{};  // set by the queue
  };

  explicit PageQueue(std::size_t running_per_user) : running_per_user_(running_per_user) {}

  void Read(Page page);

 private:
  struct Lane {
    std::shared_ptr<gateway::Scanner> scanner;
    std::map<const ConnectionUsage*, std::deque<Page>> waiting;
    std::deque<const ConnectionUsage*> turns;  // the keys of `waiting`
    std::size_t running = 0;
  };

  static Page TakeNext(Lane& lane);
  void StartWaiting(const gateway::UserClient* user);

  const std::size_t running_per_user_;
  std::map<const gateway::UserClient*, Lane> lanes_;  // of the users that have pages
};

}  // namespace quorate::etcd_api::kv
