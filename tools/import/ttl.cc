#include "tools/import/ttl.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>

#include "tools/common/settings.h"
#include "tools/import/json_stream_reader.h"

namespace quorate::tools {
namespace {

std::optional<double> TtlNumber(std::string_view text) {
  return text.empty() ? 0 : JsonValue{.text = std::string(Trimmed(text))}.AsNumber();
}

}  // namespace

Parsed<std::chrono::milliseconds> ParseRecordTtl(std::string_view ttl_ms, std::string_view ttl) {
  if (ttl_ms.empty() && TtlNumber(ttl).value_or(1) > 0) {
    return tl::make_unexpected(
        "the unit of \"ttl\" is unknown: give the TTL in milliseconds as ttl_ms, or remove the "
        "field to make the key permanent");
  }
  const std::optional<double> ms = TtlNumber(ttl_ms);
  if (!ms || std::chrono::duration<double, std::milli>(*ms) > kLongestTtl) {
    return tl::make_unexpected("\"ttl_ms\" must be a number of milliseconds, at most ten years");
  }
  return std::chrono::milliseconds(std::llround(std::ceil(std::max(*ms, 0.0))));
}

}  // namespace quorate::tools
