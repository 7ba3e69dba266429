#include "client/testing/relay/stream_edits.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <format>

namespace quorate::testing::internal {

std::string_view PartBeforeCut(std::string_view content) {
  if (const std::size_t end = content.find("\n\n"); end != std::string_view::npos)
    return content.substr(0, end + 2);
  std::size_t size = 0;
  for (auto lines = std::ranges::count(content, '\n') / 2; lines > 0; --lines)
    size = content.find('\n', size) + 1;
  return content.substr(0, size);
}

// Keys and values cannot contain the field, because their quotes are escaped.
std::string WithAddedAge(std::string_view events, std::chrono::microseconds lag) {
  constexpr std::string_view kField = R"(,"age_ms":)";
  std::string text;
  for (std::size_t at = 0; (at = events.find(kField)) != std::string_view::npos;) {
    text += events.substr(0, at + kField.size());
    events.remove_prefix(at + kField.size());
    std::int64_t whole = 0;
    const char* const end = std::from_chars(events.begin(), events.end(), whole).ptr;
    if (end == events.data()) continue;  // null
    text += std::to_string(whole + std::chrono::ceil<std::chrono::milliseconds>(lag).count());
    events.remove_prefix(static_cast<std::size_t>(end - events.data()));
  }
  return text.append(events);
}

std::string AsChunk(std::string_view content) {
  if (content.empty()) return "";
  return std::format("{:x}\r\n{}\r\n", content.size(), content);
}

}  // namespace quorate::testing::internal
