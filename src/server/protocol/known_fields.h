// Detects the fields of a command that come from a later release, or that only the leader may set.
#pragma once

#include <string_view>

namespace quorate::server {

// The log stores a command as the client encoded it, so a later version would act on a field that
// this one ignores, and the replicas would diverge. Protobuf's lite runtime has no public access to
// unknown fields, so the build extracts the known ones from the .proto files. Protobuf must have
// parsed `encoded` as a Command, which limits the depth of its nested messages. Thread-safe.
bool KnowsEveryField(std::string_view encoded);

}  // namespace quorate::server
