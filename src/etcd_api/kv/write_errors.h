// Reports why a write was rejected.
//
// A native transaction stops at its first error, and etcd checks in another order. Where the order
// can matter, a further request that changes nothing finds the error that etcd would report.
#pragma once

#include "quorate/result.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// Ends the call, now or later.
void FailWrite(const ExchangePtr& exchange, const pb::TxnRequest& request, Form form,
               const Error& error);

}  // namespace quorate::etcd_api::kv
