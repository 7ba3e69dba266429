// Detects the fields of a command that come from a later release.
#pragma once

#include <string_view>

namespace quorate::wire {
class Command;
}

namespace quorate::server {

// The log stores a command as the client encoded it, so a later version would act on a field that
// this one ignores, and the replicas would diverge. `command` was parsed from `encoded`. Nested
// messages are checked too. Thread-safe.
//
// Protobuf's lite runtime has no public access to unknown fields, so known_fields.cc lists the
// known ones. A command with a field that is missing there is rejected.
bool KnowsEveryField(const wire::Command& command, std::string_view encoded);

}  // namespace quorate::server
