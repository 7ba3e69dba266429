// Decodes wire::ScanPage and wire::WatchPage directly into the public types. The generated parser
// would allocate three or more further objects for each item.
#pragma once

#include <cstdint>
#include <string_view>

#include "quorate/read.h"

namespace quorate::internal {

struct WatchReply;

// Sets items, count, next.id and marks_attached. Returns false if `body` is malformed.
bool DecodeScanPage(std::string_view body, ScanPage& out);
// Returns the cursor of the next page, or 0.
std::uint64_t CursorOfScanPage(std::string_view body);
// Sets all but the page's certificate and age. Returns false if `body` is malformed.
bool DecodeWatchPage(std::string_view body, WatchReply& out);

}  // namespace quorate::internal
