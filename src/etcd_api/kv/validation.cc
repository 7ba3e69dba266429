#include "src/etcd_api/kv/validation.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "client/proto/duplicate_keys.h"
#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "src/etcd_api/kv/selection.h"

namespace quorate::etcd_api::kv {
namespace {

constexpr std::string_view kTooManyOperations = "too many operations in txn request";

Validation<Status> Malformed(std::string_view text, std::string detail = {}) {
  return std::unexpected(EtcdError(Code::kInvalidArgument, text, std::move(detail)));
}

Validation<Status> ValidateKey(std::string_view key) {
  return key.empty() ? Malformed("key is not provided") : Validation<Status>();
}

Validation<Status> ValidateTxn(const pb::TxnRequest& request, int max_length, std::size_t& parts);

Validation<Status> ValidateOperation(const pb::RequestOp& operation, int max_length,
                                     std::size_t& parts) {
  switch (operation.request_case()) {
    case pb::RequestOp::kRequestRange:
      return Validate(operation.request_range());
    case pb::RequestOp::kRequestPut:
      return Validate(operation.request_put());
    case pb::RequestOp::kRequestDeleteRange:
      return Validate(operation.request_delete_range());
    case pb::RequestOp::kRequestTxn:
      return ValidateTxn(operation.request_txn(), max_length, parts);
    case pb::RequestOp::REQUEST_NOT_SET:
      break;
  }
  return Malformed("key not found", "an operation of the transaction is empty");
}

// The longest list of a transaction reduces the length that its nested transactions may have.
Validation<Status> ValidateTxn(const pb::TxnRequest& request, int max_length, std::size_t& parts) {
  const int longest =
      std::max({request.compare_size(), request.success_size(), request.failure_size()});
  if (longest > max_length) {
    return Malformed(kTooManyOperations, "--etcd-max-txn-ops raises the limit");
  }
  parts += static_cast<std::size_t>(request.compare_size() + request.success_size() +
                                    request.failure_size());
  if (parts > wire::kMaxRangeTransactionParts) {
    return Malformed(kTooManyOperations, "a transaction is limited to " +
                                             std::to_string(wire::kMaxRangeTransactionParts) +
                                             " comparisons and operations, including nested ones");
  }
  for (const pb::Compare& compare : request.compare()) {
    if (auto valid = ValidateKey(compare.key()); !valid) return valid;
  }
  for (const Operations* branch : {&request.success(), &request.failure()}) {
    for (const pb::RequestOp& operation : *branch) {
      if (auto valid = ValidateOperation(operation, max_length - longest, parts); !valid) {
        return valid;
      }
    }
  }
  return {};
}

bool IsWriteOrNested(const pb::RequestOp& operation) {
  return !operation.has_request_range();
}

bool MayWriteTwice(const Operations& branch) {
  return std::ranges::count_if(branch, IsWriteOrNested) > 1 ||
         std::ranges::any_of(branch, &pb::RequestOp::has_request_txn);
}

// Copies the keys of the puts and deletes, and the nesting.
// NOLINTNEXTLINE(misc-no-recursion): ValidateTxn() limits the depth
void CopyWrittenKeys(const Operations& branch, const KeySpace& keys,
                     google::protobuf::RepeatedPtrField<wire::RangeOperation>& out) {
  for (const pb::RequestOp& operation : branch) {
    if (operation.has_request_put()) {
      out.Add()->mutable_put()->set_key(keys.ToNative(operation.request_put().key()));
    } else if (operation.has_request_delete_range()) {
      const pb::DeleteRangeRequest& deletion = operation.request_delete_range();
      KeyOrRange selected = Select(keys, deletion.key(), deletion.range_end());
      wire::KeyRange& range = *out.Add()->mutable_delete_()->mutable_range();
      range.set_first(std::move(selected.first));
      if (selected.last) range.set_last(*std::move(selected.last));
    } else if (operation.has_request_txn()) {
      wire::RangeTransaction& nested = *out.Add()->mutable_transaction();
      CopyWrittenKeys(operation.request_txn().success(), keys, *nested.mutable_then());
      CopyWrittenKeys(operation.request_txn().failure(), keys, *nested.mutable_otherwise());
    }
  }
}

}  // namespace

// etcd 3.5 ignores an unknown sort order. It crashes on an unknown target, so that error is
// from 3.6.
Validation<Status> Validate(const pb::RangeRequest& request) {
  if (auto valid = ValidateKey(request.key()); !valid) return valid;
  if (pb::SortTarget::Value_IsValid(request.sort_target())) return {};
  return Malformed("invalid sort option");
}

Validation<Status> Validate(const pb::PutRequest& request) {
  if (auto valid = ValidateKey(request.key()); !valid) return valid;
  if (request.ignore_value() && !request.value().empty()) return Malformed("value is provided");
  if (request.ignore_lease() && request.lease() != 0) return Malformed("lease is provided");
  return {};
}

Validation<Status> Validate(const pb::DeleteRangeRequest& request) {
  return ValidateKey(request.key());
}

Validation<Status> Validate(const pb::TxnRequest& request, int max_operations) {
  std::size_t parts = 0;
  return ValidateTxn(request, max_operations, parts);
}

Validation<Status> ValidateNoDuplicateKey(const pb::TxnRequest& request, const KeySpace& keys) {
  if (!MayWriteTwice(request.success()) && !MayWriteTwice(request.failure())) return {};
  wire::RangeTransaction writes;
  CopyWrittenKeys(request.success(), keys, *writes.mutable_then());
  CopyWrittenKeys(request.failure(), keys, *writes.mutable_otherwise());
  if (!wire::HasDuplicateKey(writes)) return {};
  return Malformed("duplicate key given in txn request",
                   "a branch cannot put a key twice, or both put and delete it");
}

bool HasWrites(const Operations& operations) {
  return std::any_of(operations.begin(), operations.end(), [](const pb::RequestOp& operation) {
    if (!operation.has_request_txn()) return !operation.has_request_range();
    const pb::TxnRequest& nested = operation.request_txn();
    return HasWrites(nested.success()) || HasWrites(nested.failure());
  });
}

}  // namespace quorate::etcd_api::kv
