#include "src/etcd_api/kv/service.h"

#include <memory>
#include <string_view>
#include <utility>

#include "src/etcd_api/kv/compaction.h"
#include "src/etcd_api/kv/range_stream.h"
#include "src/etcd_api/kv/reads.h"
#include "src/etcd_api/kv/validation.h"
#include "src/etcd_api/kv/view.h"
#include "src/etcd_api/kv/writes.h"

namespace quorate::etcd_api {
namespace kv {
namespace {

void HandleTxn(const ExchangePtr& exchange, const ListsPtr& lists, pb::TxnRequest& request) {
  if (const auto valid = Validate(request, exchange->node.max_txn_operations); !valid) {
    return exchange->Fail(valid.error());
  }
  if (const auto valid = ValidateNoDuplicateKey(request, *exchange->keys); !valid) {
    return exchange->Fail(valid.error());
  }
  if (HasWrites(request.success()) || HasWrites(request.failure())) {
    HandleWritingTxn(exchange, lists, request);
  } else {
    HandleReadOnlyTxn(exchange, lists, request);
  }
}

template <typename Request>
void AddValidated(MethodTable& table, std::string_view name, const ListsPtr& lists,
                  void (*handle)(const ExchangePtr&, const ListsPtr&, Request&)) {
  table.AddUnary<Request>(name, [lists, handle](const ExchangePtr& exchange, Request& request) {
    if (const auto valid = Validate(request); !valid) return exchange->Fail(valid.error());
    handle(exchange, lists, request);
  });
}

}  // namespace
}  // namespace kv

void AddKvMethods(const Node& node, MethodTable& table) {
  const auto lists = std::make_shared<kv::Lists>(node.shared->Get<kv::ListMemory::Shared>("kv"));
  kv::AddValidated(table, "/etcdserverpb.KV/Range", lists, kv::HandleRange);
  kv::AddValidated(table, "/etcdserverpb.KV/Put", lists, kv::HandlePut);
  kv::AddValidated(table, "/etcdserverpb.KV/DeleteRange", lists, kv::HandleDeleteRange);
  table.AddUnary<pb::TxnRequest>("/etcdserverpb.KV/Txn",
                                 [lists](const ExchangePtr& exchange, pb::TxnRequest& request) {
                                   kv::HandleTxn(exchange, lists, request);
                                 });
  table.Add("/etcdserverpb.KV/RangeStream", {.start = [lists](ExchangePtr exchange) {
              return kv::StartRangeStream(std::move(exchange), lists);
            }});
  table.AddUnary<pb::CompactionRequest>("/etcdserverpb.KV/Compact", kv::HandleCompact);
}

}  // namespace quorate::etcd_api
