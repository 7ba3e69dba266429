// Handles the fields and columns of a record that its format does not read itself. Each one either
// decides when the key expires, or is named in the summary.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "tools/import/record_sink.h"

namespace quorate::tools {

struct ExtraField {
  std::string_view name;
  std::string_view text;  // empty if the record lacks it
};

// A TTL that the record already has stays. Returns false, after reporting the reason, if the record
// is not imported.
bool ApplyExtraFields(std::span<const ExtraField> fields, std::uint64_t line, Record& record,
                      RecordSink& sink);

}  // namespace quorate::tools
