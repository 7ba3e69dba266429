// Parses commands into a reused message with few allocations. Protobuf's own Clear() frees nested
// messages.
#pragma once

#include <google/protobuf/stubs/common.h>

#include <string_view>

#include "client/proto/wire.pb.h"

namespace quorate::wire {
namespace reuse {

// Clears `command`, but keeps its operation as an empty message.
template <typename Message>
void ClearAround(Command& command, Message* (Command::*release)(),
                 void (Command::*adopt)(Message*)) {
  Message* const operation = (command.*release)();
  operation->Clear();
  command.Clear();
  (command.*adopt)(operation);
}

// For a field number below 32. From 16 on, the tag has a second byte, which is 1.
inline bool StartsWithMessage(std::string_view encoded, int field) {
  const auto tag = static_cast<char>(field << 3 | 2);  // 2: length-delimited
  return encoded.starts_with(tag) && (field < 16 || encoded.substr(1).starts_with('\1'));
}

// Keeps the operation only if `encoded` starts with one of the same kind.
inline void ClearFor(std::string_view encoded, Command& command) {
  const Command::OperationCase last = command.operation_case();
  switch (StartsWithMessage(encoded, last) ? last : Command::OPERATION_NOT_SET) {
    case Command::kPut:
      return ClearAround(command, &Command::release_put, &Command::set_allocated_put);
    case Command::kIncrement:
      return ClearAround(command, &Command::release_increment, &Command::set_allocated_increment);
    case Command::kCompareAndSet:
      return ClearAround(command, &Command::release_compare_and_set,
                         &Command::set_allocated_compare_and_set);
    case Command::kTransaction:
      return ClearAround(command, &Command::release_transaction,
                         &Command::set_allocated_transaction);
    case Command::kRangeTransaction:
      return ClearAround(command, &Command::release_range_transaction,
                         &Command::set_allocated_range_transaction);
    default:
      return command.Clear();
  }
}

}  // namespace reuse

// Equivalent to command.ParseFromArray(), but a frequent operation reuses the memory of the
// previous one.
inline bool ParseCommand(std::string_view encoded, Command& command) {
  reuse::ClearFor(encoded, command);
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  return command.MergeFromString(absl::string_view(encoded.data(), encoded.size()));
#else
  return command.ParseFrom<Command::kMerge>(
      google::protobuf::StringPiece(encoded.data(), encoded.size()));
#endif
}

}  // namespace quorate::wire
