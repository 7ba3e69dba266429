// One state of the store, and the execution of queries on it. The pages of a range are read as of
// one revision and without a cursor, so a list that waits or is cancelled holds nothing at the
// node. Each key or page is read on this thread if possible, and otherwise by the client library.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "quorate/range_transaction.h"
#include "src/etcd_api/kv/count_cache.h"
#include "src/etcd_api/kv/list_memory.h"
#include "src/etcd_api/kv/page_queue.h"
#include "src/etcd_api/kv/prefetched_keys.h"
#include "src/etcd_api/kv/query.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// The first page of a list is small, and does not wait for the later pages of other lists.
// Each queue keeps a user below the 16 scans that a connection may run. Two large pages at once
// keep the node's read thread busy.
struct PageQueues {
  static constexpr std::size_t kFirstPagesAtOnce = 7;
  static constexpr std::size_t kLaterPagesAtOnce = 2;

  const std::shared_ptr<PageQueue> first = std::make_shared<PageQueue>(kFirstPagesAtOnce);
  const std::shared_ptr<PageQueue> later = std::make_shared<PageQueue>(kLaterPagesAtOnce);
};

// What all calls of a thread share.
struct Lists {
  explicit Lists(std::shared_ptr<ListMemory::Shared> of_port) : memory(std::move(of_port)) {}

  PageQueues modest_callers;  // whose memory account is a modest holder
  PageQueues other_callers;
  const std::shared_ptr<ListMemory::Shared> memory;
  CountCache counts;
  std::size_t txns_with_values = 0;  // running, and without deferred gets (write_plan.h)
  // By caller: the running writes whose replies may have values.
  std::map<std::uint64_t, std::size_t> replies_with_values;
};
using ListsPtr = std::shared_ptr<Lists>;

// Some of the keys of a query.
struct Part {
  KeyOrRange keys{};
  std::uint64_t revision = 0;  // 0: that of the view
};

struct View {
  View(ExchangePtr call, ListsPtr shared)
      : exchange(std::move(call)),
        lists(std::move(shared)),
        memory(exchange->call->memory(), *lists->memory) {}

  // Drops all results, before the call starts again.
  void Release() {
    encoded.clear();
    write_results = {};
    record_bytes = 0;
    memory.Settle(0);
  }

  const ExchangePtr exchange;
  const ListsPtr lists;
  ListMemory memory;             // of the results of all queries so far
  std::size_t record_bytes = 0;  // of the complete ones, without what the transport adds
  memory::Charge write_results;  // the records that came with the reply to a write
  // The records of large results, as fields of their responses.
  std::map<const pb::ResponseOp*, Pieces> encoded;
  bool changed_keys = false;  // so every error must report an unknown outcome
  // A shortened page takes only its share of the room that the response has left.
  std::size_t operations = 1;
  // If 0, the first page is read from this node's current state, and sets it.
  std::uint64_t revision = 0;
  std::uint64_t leader = 0;  // if not 0, it serves single keys in case this node lags
  bool lags = false;
  std::uint64_t kept_view = 0;  // if not 0, the leader keeps this revision safe from compactions
  ReadReply proof{};            // of a reply that had the state at `revision`
  PrefetchedKeys prefetched;
  // If set, it returns what the query `ahead` places after the running one will probably read, or
  // nullopt if there is none. Only a running query calls it.
  std::function<std::optional<Part>(std::size_t ahead)> upcoming;
};
using ViewPtr = std::shared_ptr<View>;

// Executes the query on `parts`, which are disjoint and in the order of their keys. `done` runs
// later, or never if the call has ended or the response is too large, which ends it. A query with a
// limit returns fewer records instead.
//
// A query waits for memory, unless the view has earlier results and the call can be repeated. Calls
// that kept those could wait for each other. It then fails with ErrorCause::kResultLimit, and
// Error::have is the size that the call should reserve.
//
// If the result is for `response`, its items may go into View::encoded instead.
void Execute(ViewPtr view, Query query, std::vector<Part> parts,
             std::function<void(Result<RangeResult>)> done,
             const pb::ResponseOp* response = nullptr);

// False if history has just been switched off, which the port notices only at its next poll.
bool HaveVersions(const std::vector<Item>& items);

// The reply must have found the key.
Item ToItem(std::string key, GetReply& reply);

}  // namespace quorate::etcd_api::kv
