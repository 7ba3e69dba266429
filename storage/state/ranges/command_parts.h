// Presents a command as a list of parts, each of which accesses one key or range. An append, for
// example, has three encodings: alone, in a Transaction and in a RangeTransaction. A rule that is
// written for parts covers all of them. No switch has a default, so a new operation must join it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/ranges/range_shape.h"

namespace quorate::storage {

// Its views point into the command.
struct Part {
  enum Verb : std::uint8_t { kCompare, kRead, kPut, kDelete, kIncrement, kAppend, kTouch };

  bool writes() const { return verb != kCompare && verb != kRead; }

  Verb verb;
  std::string_view key;                    // or the start of a range
  std::optional<std::string_view> last{};  // the end of a range, or empty if it has none
  std::optional<std::uint64_t> as_of{};    // set if it reads the history at this index
  std::uint64_t lease = 0;
  std::uint64_t ttl_us = 0;
  bool attaches = false;  // the key to the command's session
  bool returns_values = false;
  bool uses_values = false;  // and not only the heads and sizes of the records
  bool blind = false;        // a put that reads the old record only if the key has history
  // The message of a put or comparison in a range transaction, for the fields that only it has.
  const wire::RangePut* range_put = nullptr;
  const wire::RangeCompare* range_compare = nullptr;
};

// A put with a TTL reads the old record, so that frequent renewals leave no stale deadline rows.
inline bool ReadsOldRecord(const wire::Put& put) {
  return put.return_previous() || put.ttl_us() != 0;
}

namespace command_parts {

inline Part OfRange(Part::Verb verb, const wire::KeyRange& range, bool returns, bool uses) {
  Part part{.verb = verb, .key = range.first(), .returns_values = returns, .uses_values = uses};
  if (range.has_last()) part.last = range.last();
  return part;
}

Part OfPut(const auto& put, bool returns, bool uses) {
  return {.verb = Part::kPut,
          .key = put.key(),
          .lease = put.lease(),
          .ttl_us = put.ttl_us(),
          .attaches = put.attach(),
          .returns_values = returns,
          .uses_values = uses};
}

inline Part Of(const wire::Put& put) {
  Part part = OfPut(put, put.return_previous(), put.return_previous());
  part.blind = !ReadsOldRecord(put);
  return part;
}

inline Part Of(const wire::RangePut& put) {
  static_assert(wire::RangePut::Update_MAX == wire::RangePut::TOUCH, "a new update needs a verb");
  Part part = OfPut(put, put.return_previous(), UsesValues(put));
  part.range_put = &put;
  if (put.update() == wire::RangePut::INCREMENT) part.verb = Part::kIncrement;
  if (put.update() == wire::RangePut::APPEND) part.verb = Part::kAppend;
  if (put.update() == wire::RangePut::TOUCH) part.verb = Part::kTouch;
  return part;
}

inline Part Of(const wire::Delete& one) {
  const bool old = one.return_previous();
  return {.verb = Part::kDelete, .key = one.key(), .returns_values = old, .uses_values = old};
}

inline Part Of(const wire::RangeDelete& one) {
  return OfRange(Part::kDelete, one.range(), one.return_previous(), one.return_previous());
}

inline Part Of(const wire::RangeRead& read) {
  Part part = OfRange(Part::kRead, read.range(), !read.count_only(), UsesValues(read));
  if (read.as_of() != 0) part.as_of = read.as_of();
  return part;
}

inline Part OfUpdate(Part::Verb verb, std::string_view key, std::uint64_t ttl_us = 0) {
  return {.verb = verb, .key = key, .ttl_us = ttl_us, .uses_values = true};
}

}  // namespace command_parts

// Calls `holds` for each part, in both branches and at every depth, until it returns true. The
// Protobuf parser limits the depth. The overloads take a command, or a piece of a transaction.
bool AnyPart(const wire::RangeTransaction& transaction, const auto& holds);

bool AnyPart(const wire::Compare& compare, const auto& holds) {
  const bool uses = !compare.has_mod_index();
  return holds(Part{.verb = Part::kCompare, .key = compare.key(), .uses_values = uses});
}

bool AnyPart(const wire::RangeCompare& compare, const auto& holds) {
  Part part = command_parts::OfRange(Part::kCompare, compare.range(), false, UsesValues(compare));
  part.range_compare = &compare;
  if (compare.has_unchanged_since()) part.as_of = compare.unchanged_since();
  return holds(part);
}

bool AnyPart(const wire::Operation& one, const auto& holds) {
  using command_parts::Of, command_parts::OfUpdate;
  switch (one.operation_case()) {
    case wire::Operation::kPut:
      return holds(Of(one.put()));
    case wire::Operation::kDelete:
      return holds(Of(one.delete_()));
    case wire::Operation::kIncrement:
      return holds(OfUpdate(Part::kIncrement, one.increment().key()));
    case wire::Operation::kAppend:
      return holds(OfUpdate(Part::kAppend, one.append().key()));
    case wire::Operation::kTouch:
      return holds(OfUpdate(Part::kTouch, one.touch().key(), one.touch().ttl_us()));
    case wire::Operation::kGet:
      return holds(
          Part{.verb = Part::kRead, .key = one.get(), .returns_values = true, .uses_values = true});
    case wire::Operation::OPERATION_NOT_SET:
      break;
  }
  return false;
}

bool AnyPart(const wire::RangeOperation& one, const auto& holds) {
  switch (one.operation_case()) {
    case wire::RangeOperation::kPut:
      return holds(command_parts::Of(one.put()));
    case wire::RangeOperation::kDelete:
      return holds(command_parts::Of(one.delete_()));
    case wire::RangeOperation::kRead:
      return holds(command_parts::Of(one.read()));
    case wire::RangeOperation::kTransaction:
      return AnyPart(one.transaction(), holds);
    case wire::RangeOperation::OPERATION_NOT_SET:
      break;
  }
  return false;
}

template <typename Piece>
bool AnyPart(const google::protobuf::RepeatedPtrField<Piece>& pieces, const auto& holds) {
  return std::any_of(pieces.begin(), pieces.end(),
                     [&holds](const Piece& piece) { return AnyPart(piece, holds); });
}

bool AnyPart(const wire::RangeTransaction& transaction, const auto& holds) {
  const auto holds_for_step = [&](const wire::RangeOperation& one) -> bool {
    if (!transaction.blind() || !one.has_put()) return AnyPart(one, holds);
    Part part = command_parts::Of(one.put());
    part.blind = true;
    return holds(part);
  };
  return AnyPart(transaction.compare(), holds) ||
         std::any_of(transaction.then().begin(), transaction.then().end(), holds_for_step) ||
         AnyPart(transaction.otherwise(), holds);
}

bool AnyPart(const wire::Command& command, const auto& holds) {
  using command_parts::Of, command_parts::OfUpdate, wire::Command;
  switch (command.operation_case()) {
    case Command::kPut:
      return holds(Of(command.put()));
    case Command::kDelete:
      return holds(Of(command.delete_()));
    case Command::kIncrement:
      return holds(OfUpdate(Part::kIncrement, command.increment().key()));
    case Command::kAppend:
      return holds(OfUpdate(Part::kAppend, command.append().key()));
    case Command::kTouch:
      return holds(OfUpdate(Part::kTouch, command.touch().key(), command.touch().ttl_us()));
    case Command::kCompareAndSet:
      return holds(command_parts::OfPut(command.compare_and_set(), /*returns=*/false,
                                        command.compare_and_set().has_expected_value()));
    case Command::kDeleteRange:
      return holds(
          Part{Part::kDelete, command.delete_range().first(), command.delete_range().last()});
    case Command::kTransaction:
      return AnyPart(command.transaction().compare(), holds) ||
             AnyPart(command.transaction().then(), holds) ||
             AnyPart(command.transaction().otherwise(), holds);
    case Command::kRangeTransaction:
      return AnyPart(command.range_transaction(), holds);
    case Command::kOpenSession:
    case Command::kKeepSession:
    case Command::kCloseSession:
    case Command::kEndSessions:
    case Command::kRevokeSessions:
    case Command::kExpire:
    case Command::kGrantLease:
    case Command::kKeepLease:
    case Command::kRevokeLease:
    case Command::kExpireLeases:
    case Command::kChangeAccess:
    case Command::kChangeHistory:
    case Command::kCompactHistory:
    case Command::kMaintainHistory:
    case Command::kChangeGlobal:
    case Command::kUpdateNotices:
    case Command::kUpdateBackups:
    case Command::kVerify:
    case Command::OPERATION_NOT_SET:
      break;
  }
  return false;
}

void ForEachPart(const auto& message, const auto& visit) {
  AnyPart(message, [&visit](const Part& part) {
    visit(part);
    return false;
  });
}

}  // namespace quorate::storage
