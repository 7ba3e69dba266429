// Calls that write keys. Each function defines one operation: its name, validation and encoding.
#include "client/operations/writes.h"

#include <optional>
#include <utility>
#include <variant>

#include "client/call/commands.h"
#include "client/call/plain_transaction.h"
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

Validation<ErrorPtr> internal::ValidateAttachedKey(const Session& session, std::string_view key) {
  const auto& state = StateOf(session);
  if (!state || !state->guarded || state->guard_key != key) return {};
  if (state->share != nullptr) {
    return Invalid("a lock in a shared session cannot change its own key: use another key");
  }
  state->rewrites_guard_key = true;
  return {};
}

namespace {

Validation<ErrorPtr> ValidatePut(std::string_view key, std::string_view value,
                                 const WriteOptions& o) {
  Validation<ErrorPtr> valid = ValidateKeyAndValue(key, value);
  if (valid && o.attach) valid = internal::ValidateAttachedKey(o.session, key);
  return valid;
}

std::string EncodeMessage(const Command& command) {
  std::string encoded;
  encoded.reserve(command.ByteSizeLong() + internal::kMaxSessionRefBytes);
  static_cast<void>(command.AppendToString(&encoded));
  return encoded;
}

// NOLINTNEXTLINE(misc-no-recursion): the Protobuf parser limits the depth
bool Attaches(const wire::RangeTransaction& transaction) {
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& step : *branch) {
      if (step.put().attach() || Attaches(step.transaction())) return true;
    }
  }
  return false;
}

// Release 0.22.0 sends this limit, and a repeat must match across releases.
std::uint64_t FingerprintOfDeleteAll(const std::string& encoded) {
  constexpr std::uint64_t kHashedLimit = 1920 << 10;
  Command command;
  static_cast<void>(command.ParseFromString(encoded));
  command.mutable_range_transaction()->set_max_deleted_bytes(kHashedLimit);
  return Fnv1a64(command.SerializeAsString());
}

// A repeat in another session must not report that it has attached a key.
std::uint64_t FingerprintOf(const Operation& operation, const std::string& encoded,
                            const WriteOptions& o) {
  // Each run of a transaction's function may write something else.
  if (operation.is_commit) return Fnv1a64("transact");
  if (operation.is_delete_all) return FingerprintOfDeleteAll(encoded);
  Command command;
  const bool attaches = o.session && (o.attach || !command.ParseFromString(encoded) ||
                                      Attaches(command.range_transaction()));
  const std::optional<std::string> plain =
      operation.has_plain_form ? internal::ToPlainCommand(encoded) : std::nullopt;
  return Fnv1a64(plain ? *plain : encoded) ^ (attaches ? o.session.id() : 0);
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
  field.mutable_idempotency()->set_fingerprint(FingerprintOf(call.operation, command, o));
  field.mutable_idempotency()->set_commit_only(call.operation.is_commit);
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
  UseSession(*call, StateOf(o.session));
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
  static constexpr Operation kReadingPut{
      .name = "put", .may_attach = true, .has_previous = true, .has_found = true};
  const bool reads = o.return_previous || o.ttl != milliseconds(0) || o.lease != 0;
  return NewWrite(reads ? kReadingPut : kPut, o, ValidatePut(key, value, o), [&] {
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
  static constexpr Operation kDelete{.name = "delete", .has_previous = true, .has_found = true};
  return NewWrite(kDelete, o, ValidateKey(key), [&] {
    return EncodeCommand(Command::kDeleteFieldNumber,
                         {{wire::Delete::kKeyFieldNumber, key},
                          {wire::Delete::kReturnPreviousFieldNumber, o.return_previous}});
  });
}

CallPtr AsyncCalls::MakeIncrement(std::string_view key, std::int64_t by, const WriteOptions& o) {
  static constexpr Operation kIncrement{.name = "increment", .has_number = true, .has_found = true};
  return NewWrite(kIncrement, o, ValidateKey(key), [&] {
    return EncodeCommand(Command::kIncrementFieldNumber, {{wire::Increment::kKeyFieldNumber, key},
                                                          {wire::Increment::kByFieldNumber, by}});
  });
}

CallPtr AsyncCalls::MakeAppend(std::string_view key, std::string_view value,
                               const WriteOptions& o) {
  static constexpr Operation kAppend{.name = "append", .has_found = true};
  return NewWrite(kAppend, o, ValidateKeyAndValue(key, value), [&] {
    return EncodeCommand(Command::kAppendFieldNumber, {{wire::Append::kKeyFieldNumber, key},
                                                       {wire::Append::kValueFieldNumber, value}});
  });
}

CallPtr AsyncCalls::MakeTouch(std::string_view key, milliseconds ttl, const WriteOptions& o) {
  static constexpr Operation kTouch{.name = "touch", .has_found = true};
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

constexpr Operation kCompareAndSet{
    .name = "compare_and_set", .may_attach = true, .has_found = true};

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
  Validation<ErrorPtr> valid = ValidatePut(key, value, o);
  const auto* with_value = std::get_if<WithValue>(&expect);
  if (valid && with_value != nullptr && with_value->value.size() > wire::kMaxValueBytes) {
    valid = TooLarge("an expected value", with_value->value.size(), wire::kMaxValueBytes);
  }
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
  return NewWrite(kCompareAndSet, o, ValidatePut(key, value, o), [&] {
    return EncodeCommand(Command::kCompareAndSetFieldNumber,
                         {{wire::CompareAndSet::kKeyFieldNumber, key},
                          {wire::CompareAndSet::kValueFieldNumber, value},
                          {wire::CompareAndSet::kModIndexFieldNumber, revision},
                          {wire::CompareAndSet::kAttachFieldNumber, o.attach},
                          {wire::CompareAndSet::kKeepTtlFieldNumber, true}});
  });
}

}  // namespace quorate
