// Encodes all transactions, as range transactions. The client checks what it must in order to send
// one, and the fields of a Change. The leader checks all other rules.
#include "client/operations/range_transaction.h"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/operations/make_call.h"
#include "client/operations/writes.h"
#include "client/proto/wire.pb.h"

namespace quorate {
namespace internal {
namespace {

void FillKeyRange(wire::KeyRange& out, const KeyOrRange& from) {
  out.set_first(from.first);
  if (from.last) out.set_last(*from.last);
}

void FillRangeCompare(wire::RangeCompare& out, const RangeCompare& from) {
  using Target = RangeCompare::Target;
  FillKeyRange(*out.mutable_range(), from.keys);
  out.set_relation(static_cast<wire::Compare::Relation>(from.relation));
  out.set_or_absent(from.or_absent);
  switch (from.target) {
    case Target::kRevision:
      return out.set_mod_index(from.number);
    case Target::kCreateRevision:
      return out.set_create_index(from.number);
    case Target::kVersion:
      return out.set_version(from.number);
    case Target::kLease:
      return out.set_lease(from.number);
    case Target::kValue:
      return from.as_number ? out.set_number(*from.as_number) : out.set_value(from.value);
    case Target::kCount:
      return out.set_count(from.number);
    case Target::kUnchangedSince:
      return out.set_unchanged_since(from.number);
    case Target::kDigest:
      return out.set_digest(from.number);
  }
}

Validation<ErrorPtr> FillUpdate(wire::RangePut& out, Change::Kind kind) {
  if (kind == Change::Kind::kDelete || kind == Change::Kind::kGet) {
    return Invalid("a RangePut cannot delete or read a key: use RangeDelete or RangeRead");
  }
  if (kind == Change::Kind::kIncrement) out.set_update(wire::RangePut::INCREMENT);
  if (kind == Change::Kind::kAppend) out.set_update(wire::RangePut::APPEND);
  if (kind == Change::Kind::kTouch) out.set_update(wire::RangePut::TOUCH);
  return {};
}

Validation<ErrorPtr> FillRangePut(wire::RangePut& out, const RangePut& from) {
  out.set_key(from.key);
  out.set_value(from.value);
  out.set_return_previous(from.return_previous);
  out.set_lease(from.lease);
  out.set_ttl_us(ToMicroseconds(from.ttl));
  out.set_keep_value(from.keep_value);
  out.set_keep_lease(from.keep_lease);
  out.set_keep_expiry(from.keep_expiry);
  out.set_attach(from.attach);
  out.set_by(from.by);
  if (auto valid = FillUpdate(out, from.kind); !valid) return valid;
  return ValidateExpiry(from.ttl, from.lease);
}

void FillRangeRead(wire::RangeRead& out, const RangeRead& from) {
  FillKeyRange(*out.mutable_range(), from.keys);
  out.set_limit(from.limit);
  out.set_keys_only(from.keys_only);
  out.set_count_only(from.count_only);
  out.set_sort_by(static_cast<wire::RangeRead::SortBy>(from.sort_by));
  out.set_descending(from.descending);
  out.set_min_mod_index(from.min_revision);
  out.set_max_mod_index(from.max_revision);
  out.set_min_create_index(from.min_create_revision);
  out.set_max_create_index(from.max_create_revision);
  out.set_as_of(from.as_of);
}

Validation<ErrorPtr> FillRangeTransaction(wire::RangeTransaction& out, const RangeTransaction& from,
                                          std::size_t depth);

Validation<ErrorPtr> FillRangeOperation(wire::RangeOperation& out, const RangeOperation& from,
                                        std::size_t depth) {
  if (const auto* nested = std::get_if<NestedTransaction>(&from)) {
    return FillRangeTransaction(*out.mutable_transaction(), nested->get(), depth + 1);
  }
  if (const auto* put = std::get_if<RangePut>(&from)) {
    return FillRangePut(*out.mutable_put(), *put);
  }
  if (const auto* remove = std::get_if<RangeDelete>(&from)) {
    FillKeyRange(*out.mutable_delete_()->mutable_range(), remove->keys);
    out.mutable_delete_()->set_return_previous(remove->return_previous);
  } else {
    FillRangeRead(*out.mutable_read(), std::get<RangeRead>(from));
  }
  return {};
}

Validation<ErrorPtr> FillRangeTransaction(wire::RangeTransaction& out, const RangeTransaction& from,
                                          std::size_t depth) {
  if (depth > wire::kMaxRangeTransactionDepth) {
    return Rejected(MakeError(ErrorCode::kTooLarge, ErrorClass::kFinal,
                              "the transaction is nested too deeply: at most " +
                                  std::to_string(wire::kMaxRangeTransactionDepth) +
                                  " levels are allowed",
                              depth, wire::kMaxRangeTransactionDepth));
  }
  for (const RangeCompare& compare : from.when) FillRangeCompare(*out.add_compare(), compare);
  for (const RangeOperation& step : from.then) {
    if (auto valid = FillRangeOperation(*out.add_then(), step, depth); !valid) return valid;
  }
  for (const RangeOperation& step : from.otherwise) {
    if (auto valid = FillRangeOperation(*out.add_otherwise(), step, depth); !valid) return valid;
  }
  return {};
}

Validation<ErrorPtr> ValidateAttachedKeys(const Session& session,
                                          const wire::RangeTransaction& transaction) {
  Validation<ErrorPtr> valid;
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& step : *branch) {
      if (step.put().attach()) valid = ValidateAttachedKey(session, step.put().key());
      if (step.has_transaction()) valid = ValidateAttachedKeys(session, step.transaction());
      if (!valid) return valid;
    }
  }
  return valid;
}

CallPtr NewEncodedTransaction(const Operation& operation, const wire::Command& command,
                              Validation<ErrorPtr> valid, const WriteOptions& o) {
  const std::size_t bytes = command.range_transaction().ByteSizeLong();
  if (valid && bytes > wire::kMaxRangeTransactionBytes) {
    valid = TooLarge("a transaction", bytes, wire::kMaxRangeTransactionBytes);
  }
  if (valid && o.session) valid = ValidateAttachedKeys(o.session, command.range_transaction());
  return NewCommandWrite(operation, o, std::move(valid), command);
}

Validation<ErrorPtr> ValidateChange(const Change& change, bool with_session) {
  if (change.attach && change.kind != Change::Kind::kPut) {
    return Invalid("Change::attach applies only to Put");
  }
  if (change.attach && !with_session) {
    return Invalid("Change::attach requires a session");
  }
  if (change.ttl != std::chrono::milliseconds(0) && change.kind != Change::Kind::kPut &&
      change.kind != Change::Kind::kTouch) {
    return Invalid("Change::ttl applies only to Put and Touch");
  }
  if (change.lease != 0 && (change.kind != Change::Kind::kPut || change.attach)) {
    return Invalid("Change::lease applies only to a Put without `attach`");
  }
  if (auto valid = ValidateExpiry(change.ttl, change.lease); !valid) return valid;
  return ValidateKey(change.key);
}

Validation<ErrorPtr> ValidateTransaction(const Transaction& transaction, bool with_session) {
  constexpr std::size_t kMaxParts = wire::kMaxRangeTransactionParts;
  const std::size_t parts =
      transaction.when.size() + transaction.then.size() + transaction.otherwise.size();
  if (parts > kMaxParts) {
    return Rejected(MakeError(ErrorCode::kTooLarge, ErrorClass::kFinal,
                              "a transaction of " + std::to_string(parts) +
                                  " comparisons and operations is too large: at most " +
                                  std::to_string(kMaxParts) + " are allowed",
                              parts, kMaxParts));
  }
  for (const Compare& compare : transaction.when) {
    if (auto valid = ValidateKey(compare.key); !valid) return valid;
  }
  for (const auto* branch : {&transaction.then, &transaction.otherwise}) {
    for (const Change& change : *branch) {
      if (auto valid = ValidateChange(change, with_session); !valid) return valid;
    }
  }
  return {};
}

std::vector<int> PositionsOfIncrements(const std::vector<Change>& branch) {
  std::vector<int> positions;
  for (std::size_t at = 0; at < branch.size(); ++at) {
    if (branch[at].kind == Change::Kind::kIncrement) positions.push_back(static_cast<int>(at));
  }
  return positions;
}

}  // namespace

RangeTransaction ToRangeTransaction(const Transaction& transaction) {
  return {.when = {transaction.when.begin(), transaction.when.end()},
          .then = {transaction.then.begin(), transaction.then.end()},
          .otherwise = {transaction.otherwise.begin(), transaction.otherwise.end()}};
}

CallPtr NewTransaction(const Operation& operation, const RangeTransaction& transaction,
                       const WriteOptions& o) {
  wire::Command command;
  auto valid = FillRangeTransaction(*command.mutable_range_transaction(), transaction, 1);
  return NewEncodedTransaction(operation, command, std::move(valid), o);
}

CallPtr NewBlindPuts(const std::vector<Change>& puts, const WriteOptions& o) {
  wire::Command command;
  wire::RangeTransaction& transaction = *command.mutable_range_transaction();
  transaction.set_blind(true);
  Validation<ErrorPtr> valid;
  for (const Change& from : puts) {
    if (valid) valid = ValidateExpiry(from.ttl);
    wire::RangePut& put = *transaction.add_then()->mutable_put();
    put.set_key(from.key);
    put.set_value(from.value);
    put.set_ttl_us(ToMicroseconds(from.ttl));
  }
  return NewEncodedTransaction(kExecute, command, std::move(valid), o);
}

CallPtr NewAtomicDelete(const Range& range, const WriteOptions& o) {
  static constexpr Operation kDeleteAll{.name = kExecuteRange.name, .is_delete_all = true};
  Validation<ErrorPtr> valid = ValidateRange(range);
  // Swapped bounds are a mistake, but a transaction would take them for an empty range.
  if (valid && !range.last.empty() && range.first > range.last) {
    valid = Invalid("the range is empty: `first` is not before `last`");
  }
  wire::Command command;
  wire::RangeTransaction& transaction = *command.mutable_range_transaction();
  FillKeyRange(*transaction.add_then()->mutable_delete_()->mutable_range(), range);
  transaction.set_max_deleted_bytes(wire::kMaxAtomicDeleteBytes);
  return NewEncodedTransaction(kDeleteAll, command, std::move(valid), o);
}

std::optional<std::string> EncodeRangeTransaction(const RangeTransaction& transaction) {
  wire::Command command;
  if (!FillRangeTransaction(*command.mutable_range_transaction(), transaction, 1)) {
    return std::nullopt;
  }
  return command.SerializeAsString();
}

}  // namespace internal

Compare::operator RangeCompare() const {
  if (const auto* revision = std::get_if<std::uint64_t>(&with)) {
    return RangeCompare::Revision(key, relation, *revision);
  }
  if (const auto* number = std::get_if<Integer>(&with)) {
    return {.keys = key,
            .target = RangeCompare::Target::kValue,
            .relation = relation,
            .as_number = number->value};
  }
  RangeCompare compare = RangeCompare::Value(key, relation, std::get<std::string>(with));
  compare.or_absent = relation == Relation::kNotEqual;
  return compare;
}

Change::operator RangeOperation() const {
  if (kind == Kind::kDelete) return RangeDelete{.keys = key};
  if (kind == Kind::kGet) return RangeRead{.keys = key};
  return RangePut{.key = key,
                  .value = kind == Kind::kPut || kind == Kind::kAppend ? value : std::string(),
                  .lease = lease,
                  .ttl = ttl,
                  .kind = kind,
                  .by = kind == Kind::kIncrement ? by : 0,
                  .attach = attach};
}

internal::CallPtr AsyncCalls::MakeExecute(const Transaction& transaction, const WriteOptions& o) {
  if (auto valid = internal::ValidateTransaction(transaction, bool(o.session)); !valid) {
    return internal::NewCommandWrite(internal::kExecute, o, std::move(valid), wire::Command());
  }
  internal::CallPtr call =
      internal::NewTransaction(internal::kExecute, internal::ToRangeTransaction(transaction), o);
  if (auto* request = std::get_if<internal::WriteRequest>(&call->request)) {
    request->then_increments = internal::PositionsOfIncrements(transaction.then);
    request->otherwise_increments = internal::PositionsOfIncrements(transaction.otherwise);
  }
  return call;
}

internal::CallPtr AsyncHistoryCalls::MakeRangeTransaction(const RangeTransaction& transaction,
                                                          const WriteOptions& o) {
  return internal::NewTransaction(internal::kExecuteRange, transaction, o);
}

}  // namespace quorate
