// Decodes wire::ScanPage directly into the public types. The generated parser would allocate three
// more objects for each item.
#pragma once

#include <cstdint>
#include <string_view>

#include "quorate/read.h"

namespace quorate::internal {

// Sets items, count, next.id and marks_attached. Returns false if `body` is malformed.
bool DecodeScanPage(std::string_view body, ScanPage& out);
// Returns the cursor of the next page, or 0.
std::uint64_t CursorOfScanPage(std::string_view body);

}  // namespace quorate::internal
