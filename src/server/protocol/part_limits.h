// Rejects requests with far too many parts before they are parsed. Two bytes can encode a part that
// takes a hundred in memory. Smaller excesses are found by the validation that follows the parser,
// and the error codes of both are the same. The functions are thread-safe.
#pragma once

#include <cstddef>
#include <string_view>

#include "client/common/validation.h"
#include "client/proto/limits.h"
#include "src/server/protocol/known_fields.h"

namespace quorate::wire {
class Command;
class Error;
}  // namespace quorate::wire

namespace quorate::server {

// The longest list of any valid command except ChangeAccess. A command of at most this many bytes
// therefore needs no count.
inline constexpr std::size_t kMaxListItems = wire::kMaxSessions;

bool IsCheapToParse(const wire::FieldCounts& counted);

// Sets `command` to an empty operation of the kind that the parser would find.
void ParseOperationKind(std::string_view encoded, wire::Command& command);

// For a command that is not cheap to parse. `kind` is the result of ParseOperationKind(). Only a
// ChangeAccess can pass, and only an administrator's should then be parsed.
Validation<wire::Error> ValidateUnparsed(const wire::Command& kind,
                                         const wire::FieldCounts& counted,
                                         std::string_view encoded);
// Rejects a ChangeAccess with more parts than all users and roles together can have.
Validation<wire::Error> ValidateAccessItems(const wire::FieldCounts& counted);

// Counts the elements of a repeated field of strings or messages in the header of a frame, up to
// the first malformed field. Returns 0 if the header is too short to exceed `limit`.
std::size_t CountHeaderItems(std::string_view header, int field, std::size_t limit);

}  // namespace quorate::server
