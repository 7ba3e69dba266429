// Examines an encoded command without building it. It counts the fields, and detects those that
// come from a later release, or that only the leader may set.
#pragma once

#include <string_view>

#include "client/proto/field_counts.h"

namespace quorate::server {

// The counts are complete only if the command is neither `unknown` nor `malformed`. Thread-safe.
wire::FieldCounts CountCommandFields(std::string_view encoded);

// The log stores a command as the client encoded it, so a later version would act on a field that
// this one ignores, and the replicas would diverge.
inline bool KnowsEveryField(std::string_view encoded) {
  const wire::FieldCounts counted = CountCommandFields(encoded);
  return !counted.unknown && !counted.malformed;
}

}  // namespace quorate::server
