#include "client/call/plain_transaction.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

#include "client/proto/limits.h"
#include "client/proto/stored_number.h"
#include "client/proto/wire.pb.h"

namespace quorate::internal {
namespace {

// What the plain form can express.

bool IsPlainCompare(const wire::RangeCompare& compare) {
  if (compare.range().has_last()) return false;
  if (!compare.has_value()) return compare.has_mod_index() || compare.has_number();
  return compare.or_absent() == (compare.relation() == wire::Compare::NOT_EQUAL);
}

bool IsPlainRead(const wire::RangeRead& read) {
  const std::uint64_t bounds = read.limit() | read.as_of() | read.min_mod_index() |
                               read.max_mod_index() | read.min_create_index() |
                               read.max_create_index();
  return !read.range().has_last() && bounds == 0 && !read.keys_only() && !read.count_only() &&
         read.sort_by() == wire::RangeRead::KEY && !read.descending();
}

bool IsPlainOperation(const wire::RangeOperation& operation) {
  if (operation.has_read()) return IsPlainRead(operation.read());
  if (operation.has_delete_()) {
    return !operation.delete_().range().has_last() && !operation.delete_().return_previous();
  }
  const wire::RangePut& put = operation.put();
  return operation.has_put() && !put.return_previous() && !put.keep_value() && !put.keep_lease() &&
         !put.keep_expiry();
}

bool IsPlainTransaction(const wire::RangeTransaction& transaction) {
  const int parts =
      transaction.compare_size() + transaction.then_size() + transaction.otherwise_size();
  return parts > 0 && std::cmp_less_equal(parts, wire::kMaxTransactionParts) &&
         std::ranges::all_of(transaction.compare(), IsPlainCompare) &&
         std::ranges::all_of(transaction.then(), IsPlainOperation) &&
         std::ranges::all_of(transaction.otherwise(), IsPlainOperation);
}

// The leader's limit does not count the newer fields of SessionRef.
bool FitsPlainLimit(const wire::Command& command) {
  constexpr std::size_t kGuardFraming = 4;
  constexpr std::size_t kFlagBytes = 2;
  const std::string& guard = command.session().guard_key();
  const std::size_t uncounted = (guard.empty() ? 0 : guard.size() + kGuardFraming) +
                                (command.session().reports_received() ? kFlagBytes : 0);
  return command.ByteSizeLong() <= wire::kMaxTransactionBytes + uncounted;
}

// The conversion. Every byte of its output is part of a fingerprint, so it must never change.

// Rewrites <= and >= to an equivalent < or >, if one exists.
void PreferStrictRelation(wire::Compare& compare) {
  using Int = std::numeric_limits<std::int64_t>;
  constexpr std::uint64_t kNoIndex = std::numeric_limits<std::uint64_t>::max();  // no key has it
  const bool at_most = compare.relation() == wire::Compare::LESS_OR_EQUAL;
  if (!at_most && compare.relation() != wire::Compare::GREATER_OR_EQUAL) return;
  if (compare.has_number()) {
    if (compare.number() == (at_most ? Int::max() : Int::min())) return;
    compare.set_number(compare.number() + (at_most ? 1 : -1));
  } else if (compare.has_value()) {
    if (!at_most) return;  // A string has an immediate successor, but no predecessor.
    compare.mutable_value()->push_back('\0');
  } else if (compare.mod_index() == (at_most ? kNoIndex : 0)) {
    compare.set_mod_index(kNoIndex);
    return compare.set_relation(wire::Compare::NOT_EQUAL);
  } else {
    compare.set_mod_index(at_most ? compare.mod_index() + 1 : compare.mod_index() - 1);
  }
  compare.set_relation(at_most ? wire::Compare::LESS : wire::Compare::GREATER);
}

void MoveToPlain(wire::RangeCompare& from, wire::Compare& out) {
  out.set_key(std::move(*from.mutable_range()->mutable_first()));
  out.set_relation(from.relation());
  if (from.has_mod_index()) out.set_mod_index(from.mod_index());
  if (from.has_number()) out.set_number(from.number());
  if (from.has_value()) out.set_value(std::move(*from.mutable_value()));
  PreferStrictRelation(out);
}

void MoveToPlain(wire::RangePut& from, wire::Operation& out) {
  std::string& key = *from.mutable_key();
  switch (from.update()) {
    case wire::RangePut::INCREMENT:
      out.mutable_increment()->set_key(std::move(key));
      return out.mutable_increment()->set_by(from.by());
    case wire::RangePut::APPEND:
      out.mutable_append()->set_key(std::move(key));
      return out.mutable_append()->set_value(std::move(*from.mutable_value()));
    case wire::RangePut::TOUCH:
      out.mutable_touch()->set_key(std::move(key));
      return out.mutable_touch()->set_ttl_us(from.ttl_us());
    default:
      wire::Put& put = *out.mutable_put();
      put.set_key(std::move(key));
      put.set_value(std::move(*from.mutable_value()));
      put.set_attach(from.attach());
      put.set_ttl_us(from.ttl_us());
      put.set_lease(from.lease());
  }
}

void MoveToPlain(wire::RangeOperation& from, wire::Operation& out) {
  if (from.has_put()) return MoveToPlain(*from.mutable_put(), out);
  if (from.has_read()) return out.set_get(from.read().range().first());
  out.mutable_delete_()->set_key(from.delete_().range().first());
}

void MoveToPlain(wire::RangeTransaction& from, wire::Transaction& out) {
  for (auto& compare : *from.mutable_compare()) MoveToPlain(compare, *out.add_compare());
  for (auto& operation : *from.mutable_then()) MoveToPlain(operation, *out.add_then());
  for (auto& operation : *from.mutable_otherwise()) MoveToPlain(operation, *out.add_otherwise());
}

// Results.

void MoveToRangeResult(const wire::RangeOperation& operation, wire::OperationResult& from,
                       wire::RangeOperationResult& out) {
  out.set_count(from.found() ? 1 : 0);
  if (operation.put().update() == wire::RangePut::INCREMENT) {
    out.set_number(wire::ParseStoredNumber(from.value()).value_or(0));
  }
  if (!operation.has_read() || !from.found()) return;
  wire::ScanPage::Item& item = *out.add_items();
  item.set_key(operation.read().range().first());
  item.set_value(std::move(*from.mutable_value()));
  item.set_mod_index(from.mod_index());
}

bool ParseEncodedCommand(std::string_view encoded, wire::Command& command) {
  return command.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()));
}

}  // namespace

std::optional<std::string> ToPlainCommand(std::string_view encoded) {
  wire::Command command;
  if (!ParseEncodedCommand(encoded, command) || !IsPlainTransaction(command.range_transaction())) {
    return std::nullopt;
  }
  wire::RangeTransaction ranges = std::move(*command.mutable_range_transaction());
  MoveToPlain(ranges, *command.mutable_transaction());
  if (!FitsPlainLimit(command)) return std::nullopt;
  return command.SerializeAsString();
}

bool ConvertPlainResult(std::string_view encoded, wire::WriteResult& result) {
  if (result.has_range_transaction()) return true;
  wire::Command command;
  if (!ParseEncodedCommand(encoded, command)) return false;
  const wire::RangeTransaction& transaction = command.range_transaction();
  const auto& branch = result.succeeded() ? transaction.then() : transaction.otherwise();
  if (result.results_size() > branch.size()) return false;
  wire::RangeTransactionResult& out = *result.mutable_range_transaction();
  out.set_succeeded(result.succeeded());
  for (int at = 0; at < result.results_size(); ++at) {
    MoveToRangeResult(branch[at], *result.mutable_results(at), *out.add_results());
  }
  return true;
}

}  // namespace quorate::internal
