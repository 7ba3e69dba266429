// Examines an encoded command without building it. It counts the fields, and detects those that
// come from a later release, or that only the leader may set.
#pragma once

#include <cstddef>
#include <string_view>

namespace quorate::server {

// The counts cover all depths, and include fields that a later one replaces or is merged with. They
// are complete only if the command is neither `unknown` nor `malformed`.
struct CommandFields {
  std::size_t fields = 0;
  std::size_t list_items = 0;  // the elements of repeated fields, packed or not
  bool unknown = false;
  bool malformed = false;
};

// Protobuf's lite runtime has no public access to unknown fields, so the build extracts the known
// ones from the .proto files. Thread-safe.
CommandFields CountCommandFields(std::string_view encoded);

// The log stores a command as the client encoded it, so a later version would act on a field that
// this one ignores, and the replicas would diverge.
inline bool KnowsEveryField(std::string_view encoded) {
  const CommandFields counted = CountCommandFields(encoded);
  return !counted.unknown && !counted.malformed;
}

}  // namespace quorate::server
