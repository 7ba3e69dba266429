// One state of the store, and the execution of queries on it. The pages of a range are read as of
// one revision and without a cursor, so a list that waits or is cancelled holds nothing at the
// node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "quorate/range_transaction.h"
#include "src/etcd_api/kv/count_cache.h"
#include "src/etcd_api/kv/list_memory.h"
#include "src/etcd_api/kv/own_writes.h"
#include "src/etcd_api/kv/page_queue.h"
#include "src/etcd_api/kv/query.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// What all calls share.
struct Lists {
  // The first page of a list is small, and does not wait for the later pages of other lists.
  const std::shared_ptr<PageQueue> first_pages = std::make_shared<PageQueue>(7);
  const std::shared_ptr<PageQueue> later_pages = std::make_shared<PageQueue>(2);
  ListMemory::Shared memory;
  CountCache counts;
  OwnWrites own_writes;
};
using ListsPtr = std::shared_ptr<Lists>;

struct View {
  View(ExchangePtr call, ListsPtr shared)
      : exchange(std::move(call)),
        lists(std::move(shared)),
        memory(exchange->call->memory(), lists->memory) {}

  const ExchangePtr exchange;
  const ListsPtr lists;
  ListMemory memory;  // of the results of all queries so far
  // The records of large results, as fields of their responses.
  std::map<const pb::ResponseOp*, Pieces> encoded;
  bool changed_keys = false;  // so every error must report an unknown outcome
  // If 0, the first page is read from this node's current state, and sets it.
  std::uint64_t revision = 0;
  std::uint64_t get_node = 0;  // serves single keys. Ranges are always read at this node
  ReadReply proof{};           // of a reply that had the state at `revision`
};
using ViewPtr = std::shared_ptr<View>;

// Some of the keys of a query.
struct Part {
  KeyOrRange keys{};
  std::uint64_t revision = 0;  // 0: that of the view
};

// Executes the query on `parts`, which are disjoint and in the order of their keys. `done` runs
// later, or never if the call has ended or the response is too large, which ends it.
//
// If the result is for `response`, its items may go into View::encoded instead.
void Execute(ViewPtr view, Query query, std::vector<Part> parts,
             std::function<void(Result<RangeResult>)> done,
             const pb::ResponseOp* response = nullptr);

// The reply must have found the key.
Item ToItem(std::string key, GetReply& reply);

}  // namespace quorate::etcd_api::kv
