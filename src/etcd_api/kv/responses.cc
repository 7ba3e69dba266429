#include "src/etcd_api/kv/responses.h"

#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/varint.h"
#include "client/proto/field_tags.h"

namespace quorate::etcd_api::kv {
namespace {

// A value of this size becomes a piece of its own. A shorter copy costs less than two more pieces.
constexpr std::size_t kMinMovedBytes = 4096;

void MoveItems(std::vector<Item>& items, const KeySpace& keys,
               google::protobuf::RepeatedPtrField<pb::KeyValue>& to) {
  to.Reserve(static_cast<int>(items.size()));
  for (Item& item : items) keys.ToKeyValue(std::move(item), *to.Add());
}

// The operation must not be a transaction.
const google::protobuf::MessageLite& BodyOf(const pb::ResponseOp& operation) {
  if (operation.has_response_range()) return operation.response_range();
  if (operation.has_response_delete_range()) return operation.response_delete_range();
  return operation.response_put();
}

pb::ResponseHeader& HeaderOf(pb::ResponseOp& operation) {
  if (operation.has_response_range()) return *operation.mutable_response_range()->mutable_header();
  if (operation.has_response_put()) return *operation.mutable_response_put()->mutable_header();
  return *operation.mutable_response_delete_range()->mutable_header();
}

void AppendPieces(Pieces from, Pieces& to) {
  to.insert(to.end(), std::move_iterator(from.begin()), std::move_iterator(from.end()));
}

Pieces AsField(int number, Pieces message) {
  Pieces field(1);
  storage::AppendVarints(field.front(), wire::BytesTag(static_cast<std::uint32_t>(number)),
                         SizeOf(message));
  AppendPieces(std::move(message), field);
  return field;
}

Pieces EncodeBody(const pb::ResponseOp& operation, View& view) {
  Pieces pieces = {BodyOf(operation).SerializeAsString()};
  AppendPieces(std::move(view.encoded[&operation]), pieces);
  return pieces;
}

std::uint32_t RecordFieldOf(const pb::ResponseOp& response) {
  if (response.has_response_range()) return pb::RangeResponse::kKvsFieldNumber;
  if (response.has_response_delete_range()) return pb::DeleteRangeResponse::kPrevKvsFieldNumber;
  return pb::PutResponse::kPrevKvFieldNumber;
}

// A long value is not copied. The fields keep their order.
void AppendRecord(std::uint32_t field, pb::KeyValue& record, Pieces& to) {
  storage::AppendVarints(to.back(), wire::BytesTag(field), record.ByteSizeLong());
  if (record.value().size() >= kMinMovedBytes) {
    std::string value = std::exchange(*record.mutable_value(), {});
    const std::int64_t lease = record.lease();
    record.clear_lease();
    static_cast<void>(record.AppendToString(&to.back()));
    storage::AppendVarints(to.back(), wire::BytesTag(pb::KeyValue::kValueFieldNumber),
                           value.size());
    to.back().shrink_to_fit();
    to.push_back(std::move(value));
    to.emplace_back();
    record.Clear();
    record.set_lease(lease);
  }
  static_cast<void>(record.AppendToString(&to.back()));
}

// NOLINTNEXTLINE(misc-no-recursion): the validation of the request limits the depth
Pieces EncodeTxn(const pb::TxnResponse& response, View& view) {
  pb::TxnResponse head;
  *head.mutable_header() = response.header();
  head.set_succeeded(response.succeeded());
  Pieces pieces = {head.SerializeAsString()};
  for (const pb::ResponseOp& operation : response.responses()) {
    Pieces body = operation.has_response_txn() ? EncodeTxn(operation.response_txn(), view)
                                               : EncodeBody(operation, view);
    AppendPieces(AsField(pb::TxnResponse::kResponsesFieldNumber,
                         AsField(operation.response_case(), std::move(body))),
                 pieces);
  }
  return pieces;
}

}  // namespace

void FillResponse(RangeResult result, const KeySpace& keys, pb::ResponseOp& response) {
  const auto count = static_cast<std::int64_t>(result.count);
  if (response.has_response_range()) {
    pb::RangeResponse& range = *response.mutable_response_range();
    range.set_count(count);
    range.set_more(result.more);
    MoveItems(result.items, keys, *range.mutable_kvs());
  } else if (response.has_response_delete_range()) {
    pb::DeleteRangeResponse& deletion = *response.mutable_response_delete_range();
    deletion.set_deleted(count);
    MoveItems(result.items, keys, *deletion.mutable_prev_kvs());
  } else if (!result.items.empty()) {
    keys.ToKeyValue(std::move(result.items.front()),
                    *response.mutable_response_put()->mutable_prev_kv());
  }
}

void AppendRecords(std::vector<Item> items, const KeySpace& keys, const pb::ResponseOp& response,
                   Pieces& to) {
  pb::KeyValue record;
  to.emplace_back();
  for (Item& item : items) {
    keys.ToKeyValue(std::move(item), record);
    AppendRecord(RecordFieldOf(response), record, to);
  }
  to.back().shrink_to_fit();
}

void SetRevision(std::uint64_t revision, pb::ResponseOp& response) {
  const auto number = static_cast<std::int64_t>(revision);
  if (response.has_response_range()) {
    response.mutable_response_range()->mutable_header()->set_revision(number);
  } else if (response.has_response_put()) {
    response.mutable_response_put()->mutable_header()->set_revision(number);
  } else if (response.has_response_delete_range()) {
    response.mutable_response_delete_range()->mutable_header()->set_revision(number);
  } else {
    response.mutable_response_txn()->mutable_header();
  }
}

void ReplyWithRecord(const Exchange& exchange, Item item, pb::RangeResponse& response) {
  if (item.value.size() < kMinMovedBytes) {
    exchange.keys->ToKeyValue(std::move(item), *response.add_kvs());
    return exchange.Reply(response);
  }
  pb::KeyValue record;
  exchange.keys->ToKeyValue(std::move(item), record);
  Pieces pieces = {response.SerializeAsString()};
  AppendRecord(pb::RangeResponse::kKvsFieldNumber, record, pieces);
  exchange.Reply(std::move(pieces));
}

void Reply(View& view, Form form, std::uint64_t revision, pb::TxnResponse& response) {
  const Exchange& exchange = *view.exchange;
  exchange.permit.reservation().Merge(view.memory.Take());
  exchange.permit.reservation().Merge(std::move(view.write_results));
  if (form == Form::kTxn) {
    exchange.SetHeader(revision, *response.mutable_header());
    return view.encoded.empty() ? exchange.Reply(response)
                                : exchange.Reply(EncodeTxn(response, view));
  }
  pb::ResponseOp& only = *response.mutable_responses(0);
  exchange.SetHeader(revision, HeaderOf(only));
  view.encoded.empty() ? exchange.Reply(BodyOf(only)) : exchange.Reply(EncodeBody(only, view));
}

Status CompactedStatus(std::uint64_t floor) {
  return EtcdError(Code::kOutOfRange, "mvcc: required revision has been compacted",
                   "the history floor is " + std::to_string(floor));
}

Status FutureRevisionStatus(std::uint64_t current) {
  return EtcdError(Code::kOutOfRange, "mvcc: required revision is a future revision",
                   "the current revision is " + std::to_string(current));
}

}  // namespace quorate::etcd_api::kv
