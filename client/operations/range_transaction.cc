// Encodes range transactions. The client checks only what it must in order to send one. The leader
// checks all other rules, such as duplicate keys.
#include "quorate/range_transaction.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>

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

void NoteAttachedKeys(const Session& session, const wire::RangeTransaction& transaction) {
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& step : *branch) {
      if (step.put().attach()) NoteAttachedKey(session, step.put().key());
      if (step.has_transaction()) NoteAttachedKeys(session, step.transaction());
    }
  }
}

}  // namespace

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
                  .value = value,
                  .lease = lease,
                  .ttl = ttl,
                  .kind = kind,
                  .by = by,
                  .attach = attach};
}

internal::CallPtr AsyncHistoryCalls::MakeRangeTransaction(const RangeTransaction& transaction,
                                                          const WriteOptions& o) {
  static constexpr internal::Operation kRangeTransaction{.name = "range_transaction"};
  wire::Command command;
  auto valid = internal::FillRangeTransaction(*command.mutable_range_transaction(), transaction, 1);
  const std::size_t bytes = command.range_transaction().ByteSizeLong();
  if (valid && bytes > wire::kMaxRangeTransactionBytes) {
    valid = internal::TooLarge("a transaction", bytes, wire::kMaxRangeTransactionBytes);
  }
  if (o.session) internal::NoteAttachedKeys(o.session, command.range_transaction());
  return internal::NewCommandWrite(kRangeTransaction, o, std::move(valid), command);
}

}  // namespace quorate
