// Changes the body of an HTTP response as a break or a lagging node would.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

namespace quorate::testing::internal {

// The first event of an event stream, or else the first half of the lines. A cut at such a boundary
// is the hardest one to notice.
std::string_view PartBeforeCut(std::string_view content);
// Adds `lag` to the age in each `complete` event.
std::string WithAddedAge(std::string_view events, std::chrono::microseconds lag);
// The result is empty for empty content, whose chunk would end the body.
std::string AsChunk(std::string_view content);

}  // namespace quorate::testing::internal
