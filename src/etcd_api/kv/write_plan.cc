#include "src/etcd_api/kv/write_plan.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "client/recipes/key_ranges.h"
#include "src/etcd_api/kv/comparison.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/kv/selection.h"
#include "src/etcd_api/kv/validation.h"

namespace quorate::etcd_api::kv {
namespace {

Deferral DeferralOf(const Operations& branch, Defer defer) {
  if (defer == Defer::kEverything) return Deferral::kEverything;
  return defer == Defer::kNothing || HasWrites(branch) ? Deferral::kNothing : Deferral::kGets;
}

bool IsDeferred(const Query& query, Deferral deferral) {
  if (query.read.count_only) return false;
  if (deferral == Deferral::kGets) return !query.read.keys.last && !query.read.keys_only;
  return deferral == Deferral::kEverything;
}

RangeRead ToNativeRead(Query query, Deferral deferral) {
  if (IsDeferred(query, deferral)) {
    query.read.count_only = true;
  } else if (query.candidates != 0) {  // the port sorts them
    query.read.keys_only = !NeedsValues(query);
    query.read.limit = query.candidates;
    query.read.sort_by = SortBy::kKey;
  }
  return std::move(query.read);
}

RangeTransaction ToNativeTxn(const pb::TxnRequest& request, const KeySpace& keys, Deferral success,
                             Deferral failure);

RangeOperation ToNativeOperation(const pb::RequestOp& operation, const KeySpace& keys,
                                 Deferral deferral) {
  const bool returns_previous = deferral != Deferral::kEverything;
  if (operation.has_request_put()) {
    const pb::PutRequest& put = operation.request_put();
    return RangePut{.key = keys.ToNative(put.key()),
                    .value = put.value(),
                    .return_previous = put.prev_kv() && returns_previous,
                    .lease = static_cast<std::uint64_t>(put.lease()),
                    .keep_value = put.ignore_value(),
                    .keep_lease = put.ignore_lease()};
  }
  if (operation.has_request_delete_range()) {
    const pb::DeleteRangeRequest& deletion = operation.request_delete_range();
    return RangeDelete{.keys = Select(keys, deletion.key(), deletion.range_end()),
                       .return_previous = deletion.prev_kv() && returns_previous};
  }
  if (operation.has_request_range()) {
    return ToNativeRead(ToQuery(operation.request_range(), keys), deferral);
  }
  return NestedTransaction(ToNativeTxn(operation.request_txn(), keys, deferral, deferral));
}

RangeTransaction ToNativeTxn(const pb::TxnRequest& request, const KeySpace& keys, Deferral success,
                             Deferral failure) {
  RangeTransaction native;
  for (const pb::Compare& compare : request.compare()) AppendNative(compare, keys, native.when);
  for (const pb::RequestOp& operation : request.success()) {
    native.Then(ToNativeOperation(operation, keys, success));
  }
  for (const pb::RequestOp& operation : request.failure()) {
    native.Otherwise(ToNativeOperation(operation, keys, failure));
  }
  return native;
}

// Returns the parts of `rest` as they were after `writes`, which are sorted by their first keys.
// After ValidateNoDuplicateKey(), no key changes twice. So a written key is as of `revision`, a
// deleted range is empty, and all other keys are as of the revision before.
std::vector<Part> SplitAtWrites(Range rest, std::span<const KeyOrRange* const> writes,
                                std::uint64_t revision) {
  std::vector<Part> parts;
  for (const KeyOrRange* write : writes) {
    if (!internal::IsBelow(write->first, rest.last)) break;
    if (rest.first < write->first) parts.push_back({Range{rest.first, write->first}, revision - 1});
    if (!write->last && rest.first <= write->first) parts.push_back({write->first, revision});
    const std::string end = write->last ? *write->last : BoundAfter(write->first);
    if (end.empty() || !internal::IsBelow(end, rest.last)) return parts;
    rest.first = std::max(rest.first, end);
  }
  parts.push_back({std::move(rest), revision - 1});
  return parts;
}

bool BranchReturnsValues(const Operations& branch, Deferral deferral) {
  if (deferral == Deferral::kEverything) return false;
  return std::any_of(branch.begin(), branch.end(), [deferral](const pb::RequestOp& operation) {
    if (operation.has_request_range()) {
      return deferral == Deferral::kNothing || !operation.request_range().range_end().empty();
    }
    return operation.request_put().prev_kv() || operation.request_delete_range().prev_kv() ||
           BranchReturnsValues(operation.request_txn().success(), deferral) ||
           BranchReturnsValues(operation.request_txn().failure(), deferral);
  });
}

}  // namespace

bool MayReturnValues(const pb::TxnRequest& request, Defer defer) {
  return BranchReturnsValues(request.success(), DeferralOf(request.success(), defer)) ||
         BranchReturnsValues(request.failure(), DeferralOf(request.failure(), defer));
}

RangeTransaction ToNative(const pb::TxnRequest& request, const KeySpace& keys, Defer defer) {
  return ToNativeTxn(request, keys, DeferralOf(request.success(), defer),
                     DeferralOf(request.failure(), defer));
}

TxnOutcome::TxnOutcome(const pb::TxnRequest& request, const KeySpace& keys, Defer defer,
                       RangeTransactionReply reply)
    : keys_(keys), revision_(reply.write.revision) {
  const Operations& branch = reply.succeeded ? request.success() : request.failure();
  AddBranch(request, reply.succeeded, reply.results, DeferralOf(branch, defer), response_);
  if (!changed_keys()) return;
  for (pb::ResponseOp* response : before_writes_) SetRevision(revision_ - 1, *response);
}

void TxnOutcome::AddBranch(const pb::TxnRequest& request, bool succeeded,
                           std::vector<RangeResult>& results, Deferral deferral,
                           pb::TxnResponse& response) {
  response.set_succeeded(succeeded);
  const bool defers_previous = deferral == Deferral::kEverything;
  std::size_t next = 0;
  for (const pb::RequestOp& operation : succeeded ? request.success() : request.failure()) {
    RangeResult& result = results.at(next++);
    pb::ResponseOp& one = *response.add_responses();
    if (operation.has_request_put()) {
      const pb::PutRequest& put = operation.request_put();
      one.mutable_response_put();
      AddWrite(keys_.ToNative(put.key()), true, put.prev_kv() && defers_previous, result, one);
    } else if (operation.has_request_delete_range()) {
      const pb::DeleteRangeRequest& deletion = operation.request_delete_range();
      one.mutable_response_delete_range();
      AddWrite(Select(keys_, deletion.key(), deletion.range_end()), result.count != 0,
               deletion.prev_kv() && defers_previous, result, one);
    } else if (operation.has_request_range()) {
      one.mutable_response_range();
      AddRead(operation.request_range(), result, deferral, one);
    } else {
      AddBranch(operation.request_txn(), result.succeeded, result.results, deferral,
                *one.mutable_response_txn());
    }
    SetRevision(revision_, one);
    if (writes_.empty()) before_writes_.push_back(&one);
  }
}

void TxnOutcome::AddRead(const pb::RangeRequest& request, RangeResult& result, Deferral deferral,
                         pb::ResponseOp& response) {
  Query query = ToQuery(request, keys_);
  if (IsDeferred(query, deferral) && result.count != 0) {
    deferred_.push_back({std::move(query), writes_.size(), &response});
    return;
  }
  if (query.candidates == 0) return FillResponse(std::move(result), keys_, response);
  Collector collector(query);
  for (Item& item : result.items) collector.Add(std::move(item));
  collector.Skip(result.count - collector.count());
  FillResponse(std::move(collector).Finish(), keys_, response);
}

void TxnOutcome::AddWrite(KeyOrRange keys, bool changed, bool deferred, RangeResult& result,
                          pb::ResponseOp& response) {
  if (deferred && result.count != 0) {
    deferred_.push_back({{.read = {.keys = keys}}, writes_.size(), &response});
  } else {
    FillResponse(std::move(result), keys_, response);
  }
  if (changed) writes_.push_back(std::move(keys));
}

std::vector<Part> TxnOutcome::PartsOf(const Deferred& operation) const {
  const RangeRead& read = operation.query.read;
  if (read.as_of != 0) return {{read.keys, read.as_of}};
  if (operation.earlier_writes == writes_.size()) return {{read.keys, revision_}};
  std::vector<const KeyOrRange*> earlier;
  for (const KeyOrRange& write : std::span(writes_).first(operation.earlier_writes)) {
    earlier.push_back(&write);
  }
  if (const std::optional<std::string>& last = read.keys.last) {
    std::ranges::sort(earlier, {}, &KeyOrRange::first);
    return SplitAtWrites({read.keys.first, *last}, earlier, revision_);
  }
  const bool written = std::ranges::any_of(
      earlier, [&](const KeyOrRange* write) { return Contains(*write, read.keys.first); });
  return {{read.keys, written ? revision_ : revision_ - 1}};
}

}  // namespace quorate::etcd_api::kv
