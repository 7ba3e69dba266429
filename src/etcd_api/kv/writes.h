// Put, DeleteRange, and Txn with writes. Each takes effect in one log entry, whose index is its
// revision, unless a DeleteRange asks for steps. The requests must be valid.
#pragma once

#include "src/etcd_api/kv/view.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

void HandlePut(const ExchangePtr& exchange, const ListsPtr& lists, pb::PutRequest& request);
void HandleDeleteRange(const ExchangePtr& exchange, const ListsPtr& lists,
                       pb::DeleteRangeRequest& request);
void HandleWritingTxn(const ExchangePtr& exchange, const ListsPtr& lists, pb::TxnRequest& request);

}  // namespace quorate::etcd_api::kv
