#include "src/server/auth/redaction.h"

#include <format>

#include "client/proto/limits.h"
#include "src/server/protocol/errors.h"
#include "storage/state/ranges/command_parts.h"

namespace quorate::server {

bool MayReadAppendedKeys(const storage::AccessPolicy& access, const wire::Command& command) {
  return !storage::AnyPart(command, [&](const storage::Part& part) {
    return part.verb == storage::Part::kAppend &&
           !access.Allows(command.user(), storage::Permission::kRead, part.key);
  });
}

wire::Error ValueTooLargeWithoutLength() {
  return MakeError(wire::VALUE_TOO_LARGE,
                   std::format("the value would exceed the limit of {} bytes. No changes were made",
                               wire::kMaxValueBytes),
                   OverLimit{0, wire::kMaxValueBytes});
}

std::string RedactResumeKey(const storage::AccessPolicy& access, std::string_view user,
                            const std::string& result, const std::string& first) {
  wire::WriteResult parsed;
  if (!parsed.ParseFromString(result) || parsed.resume().empty() ||
      access.Allows(user, storage::Permission::kRead, parsed.resume())) {
    return result;
  }
  // An empty `resume` would mean that the range is done. No key sorts before a single zero byte.
  parsed.set_resume(first.empty() ? std::string(1, '\0') : first);
  return parsed.SerializeAsString();
}

}  // namespace quorate::server
