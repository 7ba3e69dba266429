#include "src/etcd_api/rpc/request_parts.h"

#include <string>

#include "client/proto/field_counts.h"
#include "client/proto/limits.h"

namespace quorate::etcd_api {
namespace {

// About twice as many as the largest Txn needs.
constexpr std::size_t kMaxRequestFields = 1 << 17;

constexpr wire::Declaration kEtcdDeclarations[] = {
#include "src/etcd_api/proto/schema.inc"
};

const wire::KnownFields& RequestTypeOf(std::string_view method) {
  static const wire::Schema kSchema = wire::BuildSchema(kEtcdDeclarations);
  static const wire::KnownFields& kTxn = kSchema.at("TxnRequest");
  static const wire::KnownFields& kWatch = kSchema.at("WatchRequest");
  static const wire::KnownFields kWithoutLists;
  if (method == "Txn") return kTxn;
  return method == "Watch" ? kWatch : kWithoutLists;
}

Status TooManyPartsStatus(std::string_view method) {
  if (method != "Txn") return OwnError(Code::kInvalidArgument, "the request has too many fields");
  return EtcdError(Code::kInvalidArgument, "too many operations in txn request",
                   "a transaction is limited to " +
                       std::to_string(wire::kMaxRangeTransactionParts) +
                       " comparisons and operations, including nested ones");
}

}  // namespace

// Unknown fields are accepted, because the clients of later etcd releases send them.
std::expected<std::size_t, Status> CountParts(std::string_view method, std::string_view request) {
  const wire::FieldCounts counted =
      wire::CountFields(RequestTypeOf(method), request, kMaxRequestFields);
  if (counted.list_items > wire::kMaxRangeTransactionParts || counted.fields > kMaxRequestFields) {
    return std::unexpected(TooManyPartsStatus(method));
  }
  if (counted.malformed || counted.irregular) return std::unexpected(MalformedRequestStatus());
  return counted.list_items;
}

}  // namespace quorate::etcd_api
