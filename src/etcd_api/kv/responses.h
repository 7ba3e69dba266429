// Turns results into etcd's messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "quorate/range_transaction.h"
#include "src/etcd_api/kv/view.h"
#include "src/etcd_api/rpc/exchange.h"

namespace quorate::etcd_api::kv {

// A Range, Put or DeleteRange can be executed as the only operation of a transaction.
enum class Form : std::uint8_t { kTxn, kOnlyOperation };

// `response` must already be that of a range, a put or a delete.
void FillResponse(RangeResult result, const KeySpace& keys, pb::ResponseOp& response);
// Appends the fields that FillResponse() would add to `response` for these items.
void AppendRecords(std::vector<Item> items, const KeySpace& keys, const pb::ResponseOp& response,
                   Pieces& to);
// As in etcd, the header of an operation has no other field, and that of a nested Txn has none.
void SetRevision(std::uint64_t revision, pb::ResponseOp& response);

// Adds the only record to `response`, and sends it. A long value is not copied.
void ReplyWithRecord(const Exchange& exchange, Item item, pb::RangeResponse& response);
// Adds the view's encoded records, and passes its memory on to the transport.
void Reply(View& view, Form form, std::uint64_t revision, pb::TxnResponse& response);

Status CompactedStatus(std::uint64_t floor);
Status FutureRevisionStatus(std::uint64_t current);

}  // namespace quorate::etcd_api::kv
