// The traits that a command has because of its operation alone. Replicas apply commands by them,
// so a change to an existing row needs a feature version.
#pragma once

#include <cstdint>

#include "client/proto/wire.pb.h"

namespace quorate::storage {

struct OperationTraits {
  // The operations that have admission rules of their own.
  enum Group : std::uint8_t { kSessions, kHistoryFeature, kOther };
  // kReadsFirst: it changes nothing, not even in memory, before it has read all that it needs. It
  // can then be deferred when it exceeds its allowance, and can have an idempotency key.
  enum Order : std::uint8_t { kReadsFirst, kAnyOrder };
  // kReadsParts: it reads only its parts (ranges/command_parts.h), so the event loop may apply it.
  enum Reads : std::uint8_t { kReadsParts, kReadsMore };
  // kAffectsParts: strong-local reads depend on no effect of it other than its parts.
  enum Affects : std::uint8_t { kAffectsParts, kAffectsEveryKey };

  Group group;
  Order order;
  Reads reads;
  Affects affects;
};

// The switch has no default, so the compiler reports a missing operation.
inline OperationTraits TraitsOf(const wire::Command& command) {
  using wire::Command;
  using Is = OperationTraits;
  switch (command.operation_case()) {
    case Command::kPut:
    case Command::kDelete:
    case Command::kCompareAndSet:
    case Command::kIncrement:
    case Command::kAppend:
    case Command::kTouch:
    case Command::kTransaction:
      return {Is::kOther, Is::kReadsFirst, Is::kReadsParts, Is::kAffectsParts};
    case Command::kDeleteRange:
      return {Is::kOther, Is::kReadsFirst, Is::kReadsMore, Is::kAffectsParts};
    case Command::kRangeTransaction:
      return {Is::kHistoryFeature, Is::kReadsFirst, Is::kReadsParts, Is::kAffectsParts};
    case Command::kGrantLease:
    case Command::kKeepLease:
    case Command::kRevokeLease:
      return {Is::kHistoryFeature, Is::kReadsFirst, Is::kReadsMore, Is::kAffectsParts};
    case Command::kExpireLeases:
    case Command::kCompactHistory:
    case Command::kMaintainHistory:
      return {Is::kHistoryFeature, Is::kAnyOrder, Is::kReadsMore, Is::kAffectsParts};
    case Command::kChangeHistory:
      return {Is::kHistoryFeature, Is::kAnyOrder, Is::kReadsMore, Is::kAffectsEveryKey};
    case Command::kKeepSession:
      return {Is::kSessions, Is::kAnyOrder, Is::kReadsParts, Is::kAffectsParts};
    case Command::kOpenSession:
    case Command::kCloseSession:
    case Command::kEndSessions:
    case Command::kRevokeSessions:
      return {Is::kSessions, Is::kAnyOrder, Is::kReadsMore, Is::kAffectsParts};
    case Command::kChangeAccess:
    case Command::kChangeGlobal:  // only if it changes a setting (global/written_keys.cc)
      return {Is::kOther, Is::kAnyOrder, Is::kReadsMore, Is::kAffectsEveryKey};
    case Command::kUpdateNotices:
      return {Is::kOther, Is::kAnyOrder, Is::kReadsParts, Is::kAffectsParts};
    case Command::kExpire:
    case Command::kUpdateBackups:
    case Command::kVerify:
    case Command::OPERATION_NOT_SET:
      break;
  }
  return {Is::kOther, Is::kAnyOrder, Is::kReadsMore, Is::kAffectsParts};
}

}  // namespace quorate::storage
