#include "src/etcd_api/call_plan.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "client/proto/field_cursor.h"
#include "src/etcd_api/auth/policy_service.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/request_parts.h"

namespace quorate::etcd_api {
namespace {

using gateway::Lane;

// The weight and the memory of one comparison or operation.
constexpr std::size_t kTxnPartBytes = 512;
// The memory of a call includes the copies of a request up to this size.
constexpr std::size_t kFreeRequestBytes = 512;

struct RequestShape {
  std::size_t parts = 0;
  bool writes = false;
  bool has_range = false;
  bool returns_values = false;
  std::string_view serializable_read;  // a Range, or the last such read of a Txn
};

// True if the message has this field, with a value that is not zero or empty.
bool HasField(std::string_view message, int number) {
  wire::FieldCursor cursor(message);
  while (cursor.Next()) {
    if (std::cmp_equal(cursor.tag() >> 3, number) && cursor.number() != 0) return true;
  }
  return false;
}

// `kind` is a field number of RequestOp.
void AddToShape(std::uint64_t kind, std::string_view request, RequestShape& shape) {
  if (kind == pb::RequestOp::kRequestRangeFieldNumber) {
    shape.returns_values = true;
    if (HasField(request, pb::RangeRequest::kSerializableFieldNumber)) {
      shape.serializable_read = request;
    }
    shape.has_range |= HasField(request, pb::RangeRequest::kRangeEndFieldNumber);
  } else if (kind == pb::RequestOp::kRequestPutFieldNumber) {
    shape.writes = true;
    shape.returns_values |= HasField(request, pb::PutRequest::kPrevKvFieldNumber);
  } else if (kind == pb::RequestOp::kRequestDeleteRangeFieldNumber) {
    shape.writes = true;
    shape.returns_values |= HasField(request, pb::DeleteRangeRequest::kPrevKvFieldNumber);
    shape.has_range |= HasField(request, pb::DeleteRangeRequest::kRangeEndFieldNumber);
  }
}

// The cursor keeps the bytes of an earlier field at a number.
std::string_view MessageAt(const wire::FieldCursor& cursor) {
  return wire::WireTypeOf(cursor.tag()) == wire::WireType::kBytes ? cursor.bytes() : "";
}

bool IsOperation(std::uint64_t tag) {
  return tag == wire::BytesTag(pb::TxnRequest::kSuccessFieldNumber) ||
         tag == wire::BytesTag(pb::TxnRequest::kFailureFieldNumber);
}

RequestShape ShapeOfTxn(std::string_view request) {
  RequestShape shape;
  std::vector<std::string_view> transactions = {request};
  while (!transactions.empty()) {
    wire::FieldCursor part(transactions.back());
    transactions.pop_back();
    while (part.Next()) {
      if (part.tag() == wire::BytesTag(pb::TxnRequest::kCompareFieldNumber)) {
        shape.has_range |= HasField(MessageAt(part), pb::Compare::kRangeEndFieldNumber);
        continue;
      }
      if (!IsOperation(part.tag())) continue;
      for (wire::FieldCursor operation(part.bytes()); operation.Next();) {
        if (operation.tag() == wire::BytesTag(pb::RequestOp::kRequestTxnFieldNumber)) {
          transactions.push_back(operation.bytes());
        }
        AddToShape(operation.tag() >> 3, MessageAt(operation), shape);
      }
    }
  }
  // Comparisons without writes are evaluated here, on the values.
  shape.returns_values |= !shape.writes;
  return shape;
}

std::string_view NameWithoutService(std::string_view method) {
  return method.substr(method.rfind('/') + 1);
}

RequestShape ShapeOf(std::string_view method, std::string_view request) {
  RequestShape shape;
  const std::string_view name = NameWithoutService(method);
  if (name == "Put") {
    AddToShape(pb::RequestOp::kRequestPutFieldNumber, request, shape);
  } else if (name == "Range") {
    AddToShape(pb::RequestOp::kRequestRangeFieldNumber, request, shape);
  } else if (name == "RangeStream") {
    AddToShape(pb::RequestOp::kRequestRangeFieldNumber, request, shape);
    shape.has_range = true;
  } else if (name == "DeleteRange") {
    AddToShape(pb::RequestOp::kRequestDeleteRangeFieldNumber, request, shape);
  } else if (name == "Txn") {
    shape = ShapeOfTxn(request);
  } else if (name == "Lock" || name == "Campaign" || name == "LeaseRevoke" || name == "Compact") {
    shape.writes = shape.has_range = true;
  } else if (name == "LeaseTimeToLive") {
    shape.has_range = HasField(request, pb::LeaseTimeToLiveRequest::kKeysFieldNumber);
  } else {
    shape.has_range = name == "LeaseLeases" || name == "Leader" || IsPolicyMethod(method);
  }
  return shape;
}

std::string_view BytesOfField(std::string_view message, int number) {
  wire::FieldCursor cursor(message);
  while (cursor.Next()) {
    if (std::cmp_equal(cursor.tag() >> 3, number)) return MessageAt(cursor);
  }
  return {};
}

bool MayBeLocal(const RequestShape& shape, const NeedsQuorum& needs_quorum) {
  const std::string_view read = shape.serializable_read;
  if (read.empty()) return false;
  return !needs_quorum || !needs_quorum(BytesOfField(read, pb::RangeRequest::kKeyFieldNumber),
                                        BytesOfField(read, pb::RangeRequest::kRangeEndFieldNumber));
}

Lane LaneOf(const RequestShape& shape, std::size_t weight, bool may_be_local) {
  if (shape.has_range && !shape.writes) return Lane::kList;
  if (weight > gateway::kMaxSmallWeight) return Lane::kBulk;
  if (!shape.has_range && !shape.returns_values) return Lane::kSmall;
  if (shape.writes) return Lane::kUpdate;
  return may_be_local && shape.parts == 0 ? Lane::kLocal : Lane::kLookup;
}

gateway::CallPlan CallPlanOf(std::string_view method, const RequestShape& shape,
                             std::size_t request_bytes, bool may_be_local) {
  if (IsUrgentMethod(method)) return {};
  const std::size_t weight = request_bytes + shape.parts * kTxnPartBytes;
  const Lane lane = LaneOf(shape, weight, may_be_local);
  const bool reads = lane == Lane::kLookup || (lane == Lane::kList && !IsPolicyMethod(method));
  return {lane,
          {.weight = weight,
           .returns_values = shape.returns_values && lane != Lane::kList,
           .writes = shape.writes},
          reads && !may_be_local};
}

}  // namespace

bool IsUrgentMethod(std::string_view method) {
  if (method == "/etcdserverpb.Maintenance/Snapshot") return false;
  return method == "/etcdserverpb.Lease/LeaseKeepAlive" || method.starts_with("/grpc.health.") ||
         method.starts_with("/etcdserverpb.Maintenance/") ||
         method.starts_with("/etcdserverpb.Cluster/") ||
         (method.starts_with("/etcdserverpb.Auth/") && !IsPolicyMethod(method));
}

std::expected<gateway::CallPlan, Status> PlanRequest(std::string_view method,
                                                     std::string_view request,
                                                     const NeedsQuorum& needs_quorum) {
  const auto parts = CountParts(NameWithoutService(method), request);
  if (!parts) return std::unexpected(parts.error());
  RequestShape shape = ShapeOf(method, request);
  shape.parts = *parts;
  const std::size_t copies =
      request.size() > kFreeRequestBytes ? gateway::kRequestCopies * request.size() : 0;
  gateway::CallPlan plan =
      CallPlanOf(method, shape, request.size(), MayBeLocal(shape, needs_quorum));
  plan.memory_bytes = copies + shape.parts * kTxnPartBytes;
  return plan;
}

}  // namespace quorate::etcd_api
