// Calls that write keys. Each function defines one operation: its name, validation and encoding.
#include "client/operations/writes.h"

#include <limits>
#include <utility>
#include <variant>

#include "client/call/commands.h"
#include "client/common/fnv.h"
#include "client/operations/make_call.h"
#include "client/proto/wire.pb.h"
#include "client/types/errors.h"

namespace quorate {

using internal::CallPtr;
using internal::EncodeCommand;
using internal::ErrorPtr;
using internal::Field;
using internal::Invalid;
using internal::Newer;
using internal::NoteAttachedKey;
using internal::Operation;
using internal::ToMicroseconds;
using internal::TooLarge;
using internal::ValidateExpiry;
using internal::ValidateKey;
using internal::ValidateKeyAndValue;
using std::chrono::milliseconds;
using wire::Command;

Validation<ErrorPtr> internal::ValidateExpiry(milliseconds ttl, std::uint64_t lease) {
  constexpr milliseconds kMaxTtl{wire::kMaxKeyTtlUs / 1000};
  if (ttl < milliseconds(0) || ttl > kMaxTtl) {
    return Invalid("a TTL of " + std::to_string(ttl.count()) +
                   " ms is out of range: use at most ten years, or 0 for no expiry");
  }
  if (lease != 0 && ttl != milliseconds(0))
    return Invalid("a put takes a lease or a TTL, not both");
  return {};
}

std::uint64_t internal::ToMicroseconds(milliseconds time) {
  return static_cast<std::uint64_t>(time.count()) * 1000;
}

void internal::NoteAttachedKey(const Session& session, std::string_view key) {
  const auto& state = StateOf(session);
  if (state && state->guarded && state->guard_key == key) state->rewrites_guard_key = true;
}

namespace {

std::string EncodeMessage(const Command& command) {
  std::string encoded;
  encoded.reserve(command.ByteSizeLong() + internal::kMaxSessionRefBytes);
  static_cast<void>(command.AppendToString(&encoded));
  return encoded;
}

template <typename AnyTransaction>
bool Attaches(const AnyTransaction& transaction) {
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const auto& step : *branch) {
      if (step.put().attach()) return true;
      if constexpr (requires { step.transaction(); }) {
        if (step.has_transaction() && Attaches(step.transaction())) return true;
      }
    }
  }
  return false;
}

// A repeat in another session must not report that it has attached a key.
std::uint64_t FingerprintOf(const std::string& encoded, const WriteOptions& o) {
  Command command;
  const bool attaches =
      o.session && (o.attach || !command.ParseFromString(encoded) ||
                    Attaches(command.transaction()) || Attaches(command.range_transaction()));
  return Fnv1a64(encoded) ^ (attaches ? o.session.id() : 0);
}

// Protobuf fields may come in any order, so the key follows the encoded operation.
void AddIdempotencyKey(internal::Call& call, const WriteOptions& o) {
  const std::string& key = o.idempotency_key;
  if (key.size() > wire::kMaxIdempotencyKeyBytes) {
    return Reject(call, TooLarge("an idempotency key", key.size(), wire::kMaxIdempotencyKeyBytes));
  }
  std::string& command = std::get<internal::WriteRequest>(call.request).command;
  Command field;
  field.mutable_idempotency()->set_key(key);
  field.mutable_idempotency()->set_fingerprint(FingerprintOf(command, o));
  static_cast<void>(field.AppendToString(&command));
  call.write.has_idempotency_key = true;
}

// An empty session means none, unless it comes from a handle that holds no lock.
Validation<ErrorPtr> ValidateNotReleased(const Session& session) {
  if (session || !session.lost()) return {};
  Error error = internal::MakeError(
      ErrorCode::kSessionExpired, ErrorClass::kFinal,
      "the lock of this session was released, moved or never acquired: acquire the lock first");
  error.because = ErrorCode::kLockLost;
  return internal::Rejected(std::move(error));
}

// `arguments` is the result of validating the operation's own arguments. `encode` is called only if
// they and the options are valid.
template <typename Encode>
CallPtr NewWrite(const Operation& operation, const WriteOptions& o, Validation<ErrorPtr> arguments,
                 const Encode& encode) {
  CallPtr call = internal::NewCall(operation, o);
  call->write.session = StateOf(o.session);
  Require(*call, ValidateNotReleased(o.session));
  Require(*call, std::move(arguments));
  Require(*call, ValidateExpiry(o.ttl, o.lease));
  if (call->invalid) return call;
  if (o.attach && !call->write.session) {
    Reject(*call, Invalid("WriteOptions::attach requires a session"));
  } else if (o.attach && !operation.may_attach) {
    Reject(*call, Invalid("WriteOptions::attach applies only to Put and CompareAndSet"));
  } else if (o.ttl != milliseconds(0) && !operation.may_attach) {
    Reject(*call, Invalid("WriteOptions::ttl applies only to Put and CompareAndSet"));
  } else if (o.lease != 0 && (!operation.may_attach || o.attach)) {
    Reject(*call,
           Invalid("WriteOptions::lease applies only to Put and CompareAndSet without `attach`"));
  } else if (o.return_previous && !operation.has_previous) {
    Reject(*call, Invalid("WriteOptions::return_previous applies only to Put and Delete"));
  } else {
    auto& request = call->request.emplace<internal::WriteRequest>();
    request.command = encode();
    request.return_previous = o.return_previous;
    if (!o.idempotency_key.empty()) AddIdempotencyKey(*call, o);
  }
  return call;
}

}  // namespace

CallPtr internal::NewCommandWrite(const Operation& operation, const WriteOptions& o,
                                  Validation<ErrorPtr> arguments, const Command& command) {
  return NewWrite(operation, o, std::move(arguments), [&] { return EncodeMessage(command); });
}

CallPtr AsyncCalls::MakePut(std::string_view key, std::string_view value, const WriteOptions& o) {
  static constexpr Operation kPut{.name = "put", .may_attach = true, .has_previous = true};
  if (o.attach) NoteAttachedKey(o.session, key);
  return NewWrite(kPut, o, ValidateKeyAndValue(key, value), [&] {
    return EncodeCommand(Command::kPutFieldNumber,
                         {{wire::Put::kKeyFieldNumber, key},
                          {wire::Put::kValueFieldNumber, value},
                          {wire::Put::kReturnPreviousFieldNumber, o.return_previous},
                          {wire::Put::kAttachFieldNumber, o.attach},
                          {wire::Put::kTtlUsFieldNumber, Newer{ToMicroseconds(o.ttl)}},
                          {wire::Put::kLeaseFieldNumber, Newer{o.lease}}});
  });
}

CallPtr AsyncCalls::MakeDelete(std::string_view key, const WriteOptions& o) {
  static constexpr Operation kDelete{.name = "delete", .has_previous = true};
  return NewWrite(kDelete, o, ValidateKey(key), [&] {
    return EncodeCommand(Command::kDeleteFieldNumber,
                         {{wire::Delete::kKeyFieldNumber, key},
                          {wire::Delete::kReturnPreviousFieldNumber, o.return_previous}});
  });
}

CallPtr AsyncCalls::MakeIncrement(std::string_view key, std::int64_t by, const WriteOptions& o) {
  static constexpr Operation kIncrement{.name = "increment", .has_number = true};
  return NewWrite(kIncrement, o, ValidateKey(key), [&] {
    return EncodeCommand(Command::kIncrementFieldNumber, {{wire::Increment::kKeyFieldNumber, key},
                                                          {wire::Increment::kByFieldNumber, by}});
  });
}

CallPtr AsyncCalls::MakeAppend(std::string_view key, std::string_view value,
                               const WriteOptions& o) {
  static constexpr Operation kAppend{.name = "append"};
  return NewWrite(kAppend, o, ValidateKeyAndValue(key, value), [&] {
    return EncodeCommand(Command::kAppendFieldNumber, {{wire::Append::kKeyFieldNumber, key},
                                                       {wire::Append::kValueFieldNumber, value}});
  });
}

CallPtr AsyncCalls::MakeTouch(std::string_view key, milliseconds ttl, const WriteOptions& o) {
  static constexpr Operation kTouch{.name = "touch"};
  Validation<ErrorPtr> valid = ValidateKey(key);
  if (valid) valid = ValidateExpiry(ttl);
  return NewWrite(kTouch, o, std::move(valid), [&] {
    return EncodeCommand(Command::kTouchFieldNumber,
                         {{wire::Touch::kKeyFieldNumber, key},
                          {wire::Touch::kTtlUsFieldNumber, ToMicroseconds(ttl)}});
  });
}

CallPtr AsyncCalls::MakeDeleteRange(const Range& range, std::uint32_t max_keys,
                                    const WriteOptions& o) {
  static constexpr Operation kDeleteRange{.name = "delete_range"};
  Validation<ErrorPtr> valid = internal::ValidateRange(range);
  if (valid && (max_keys == 0 || max_keys > wire::kMaxDeleteRangeKeys)) {
    valid =
        Invalid(std::to_string(max_keys) + " keys per range delete step is out of range: 1 to " +
                std::to_string(wire::kMaxDeleteRangeKeys) + " are allowed");
  }
  return NewWrite(kDeleteRange, o, std::move(valid), [&] {
    return EncodeCommand(Command::kDeleteRangeFieldNumber,
                         {{wire::DeleteRange::kFirstFieldNumber, range.first},
                          {wire::DeleteRange::kLastFieldNumber, range.last},
                          {wire::DeleteRange::kMaxKeysFieldNumber, std::uint64_t{max_keys}}});
  });
}

// Compare and set.

namespace {

constexpr Operation kCompareAndSet{.name = "compare_and_set", .may_attach = true};

Field Encode(const Expectation& expect) {
  using wire::CompareAndSet;
  if (const auto* with = std::get_if<WithValue>(&expect)) {
    return {CompareAndSet::kExpectedValueFieldNumber, with->value};
  }
  const auto* at = std::get_if<AtRevision>(&expect);
  return {CompareAndSet::kModIndexFieldNumber, at != nullptr ? at->revision : 0};
}

}  // namespace

CallPtr AsyncCalls::MakeCompareAndSet(std::string_view key, const Expectation& expect,
                                      std::string_view value, const WriteOptions& o) {
  Validation<ErrorPtr> valid = ValidateKeyAndValue(key, value);
  const auto* with_value = std::get_if<WithValue>(&expect);
  if (valid && with_value != nullptr && with_value->value.size() > wire::kMaxValueBytes) {
    valid = TooLarge("an expected value", with_value->value.size(), wire::kMaxValueBytes);
  }
  if (o.attach) NoteAttachedKey(o.session, key);
  CallPtr call = NewWrite(kCompareAndSet, o, std::move(valid), [&] {
    return EncodeCommand(Command::kCompareAndSetFieldNumber,
                         {{wire::CompareAndSet::kKeyFieldNumber, key},
                          {wire::CompareAndSet::kValueFieldNumber, value},
                          Encode(expect),
                          {wire::CompareAndSet::kAttachFieldNumber, o.attach},
                          {wire::CompareAndSet::kTtlUsFieldNumber, Newer{ToMicroseconds(o.ttl)}},
                          {wire::CompareAndSet::kLeaseFieldNumber, Newer{o.lease}}});
  });
  // The new and the expected value together may exceed the frame limit.
  const std::size_t bytes = BodyOf(call->request).size();
  if (bytes + wire::kMaxHeaderBytes > wire::kMaxClientFrameBytes) {
    Reject(*call, TooLarge("a compare-and-set", bytes,
                           wire::kMaxClientFrameBytes - wire::kMaxHeaderBytes));
  }
  return call;
}

CallPtr internal::MakeReplaceKeepingTtl(std::string_view key, std::uint64_t revision,
                                        std::string_view value, const WriteOptions& o) {
  if (o.attach) NoteAttachedKey(o.session, key);
  return NewWrite(kCompareAndSet, o, ValidateKeyAndValue(key, value), [&] {
    return EncodeCommand(Command::kCompareAndSetFieldNumber,
                         {{wire::CompareAndSet::kKeyFieldNumber, key},
                          {wire::CompareAndSet::kValueFieldNumber, value},
                          {wire::CompareAndSet::kModIndexFieldNumber, revision},
                          {wire::CompareAndSet::kAttachFieldNumber, o.attach},
                          {wire::CompareAndSet::kKeepTtlFieldNumber, true}});
  });
}

// Transactions.

namespace {

Validation<ErrorPtr> ValidateChange(const Change& change, bool with_session) {
  if (change.attach && change.kind != Change::Kind::kPut) {
    return Invalid("Change::attach applies only to Put");
  }
  if (change.attach && !with_session) {
    return Invalid("Change::attach requires a session");
  }
  if (change.ttl != milliseconds(0) && change.kind != Change::Kind::kPut &&
      change.kind != Change::Kind::kTouch) {
    return Invalid("Change::ttl applies only to Put and Touch");
  }
  if (change.lease != 0 && (change.kind != Change::Kind::kPut || change.attach)) {
    return Invalid("Change::lease applies only to a Put without `attach`");
  }
  if (auto valid = ValidateExpiry(change.ttl, change.lease); !valid) return valid;
  return ValidateKeyAndValue(change.key, change.value);
}

Validation<ErrorPtr> ValidateTransaction(const Transaction& transaction, bool with_session) {
  const std::size_t parts =
      transaction.when.size() + transaction.then.size() + transaction.otherwise.size();
  if (parts > wire::kMaxTransactionParts) {
    return internal::Rejected(
        internal::MakeError(ErrorCode::kTooLarge, ErrorClass::kFinal,
                            "a transaction of " + std::to_string(parts) +
                                " comparisons and operations is too large: at most " +
                                std::to_string(wire::kMaxTransactionParts) + " are allowed",
                            parts, wire::kMaxTransactionParts));
  }
  for (const Compare& compare : transaction.when) {
    const auto* value = std::get_if<std::string>(&compare.with);
    auto valid = ValidateKeyAndValue(compare.key, value != nullptr ? *value : "");
    if (!valid) return valid;
  }
  for (const auto* branch : {&transaction.then, &transaction.otherwise}) {
    for (const Change& change : *branch) {
      if (auto valid = ValidateChange(change, with_session); !valid) return valid;
    }
  }
  return {};
}

// Rewrites <= and >= to an equivalent < or >, if one exists. This is part of the fingerprint of an
// idempotency key, so a change would make a retry by another release count as a different write.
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

void Fill(wire::Compare& out, const Compare& from) {
  out.set_key(from.key);
  out.set_relation(static_cast<wire::Compare::Relation>(from.relation));
  if (const auto* revision = std::get_if<std::uint64_t>(&from.with)) {
    out.set_mod_index(*revision);
  } else if (const auto* number = std::get_if<Compare::Integer>(&from.with)) {
    out.set_number(number->value);
  } else {
    out.set_value(std::get<std::string>(from.with));
  }
  PreferStrictRelation(out);
}

void Fill(wire::Operation& out, const Change& from) {
  switch (from.kind) {
    case Change::Kind::kPut:
      out.mutable_put()->set_key(from.key);
      out.mutable_put()->set_value(from.value);
      out.mutable_put()->set_attach(from.attach);
      out.mutable_put()->set_ttl_us(ToMicroseconds(from.ttl));
      out.mutable_put()->set_lease(from.lease);
      return;
    case Change::Kind::kDelete:
      out.mutable_delete_()->set_key(from.key);
      return;
    case Change::Kind::kIncrement:
      out.mutable_increment()->set_key(from.key);
      out.mutable_increment()->set_by(from.by);
      return;
    case Change::Kind::kAppend:
      out.mutable_append()->set_key(from.key);
      out.mutable_append()->set_value(from.value);
      return;
    case Change::Kind::kGet:
      out.set_get(from.key);
      return;
    case Change::Kind::kTouch:
      out.mutable_touch()->set_key(from.key);
      out.mutable_touch()->set_ttl_us(ToMicroseconds(from.ttl));
      return;
  }
}

std::string Encode(const Transaction& transaction) {
  wire::Command command;
  wire::Transaction& out = *command.mutable_transaction();
  for (const Compare& compare : transaction.when) Fill(*out.add_compare(), compare);
  for (const Change& change : transaction.then) Fill(*out.add_then(), change);
  for (const Change& change : transaction.otherwise) Fill(*out.add_otherwise(), change);
  return EncodeMessage(command);
}

}  // namespace

CallPtr AsyncCalls::MakeExecute(const Transaction& transaction, const WriteOptions& o) {
  static constexpr Operation kTransaction{.name = "transaction"};
  for (const auto* branch : {&transaction.then, &transaction.otherwise}) {
    for (const Change& change : *branch) {
      if (change.attach) NoteAttachedKey(o.session, change.key);
    }
  }
  CallPtr call = NewWrite(kTransaction, o, ValidateTransaction(transaction, bool(o.session)),
                          [&] { return Encode(transaction); });
  const std::size_t bytes = BodyOf(call->request).size();
  if (bytes > wire::kMaxTransactionBytes) {
    Reject(*call, TooLarge("a transaction", bytes, wire::kMaxTransactionBytes));
  }
  return call;
}

}  // namespace quorate
