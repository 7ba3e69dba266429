#include "client/proto/trace_context.h"

#include <charconv>
#include <format>

namespace quorate::wire {
namespace {

constexpr std::string_view kPattern = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01";
constexpr std::size_t kTraceAt = 3;
constexpr std::size_t kSpanAt = 36;
constexpr std::size_t kTraceFlagsAt = 53;
constexpr std::size_t kWordDigits = 16;
// The other flag bits are reserved and are not propagated.
constexpr std::uint8_t kKnownFlags = 3;

// `digits` must be valid hexadecimal digits.
std::uint64_t ParseHexDigits(std::string_view digits) {
  std::uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number, 16);
  return number;
}

bool MatchesPattern(std::string_view text) {
  for (std::size_t i = 0; i < kPattern.size(); ++i) {
    const bool digit = (text[i] >= '0' && text[i] <= '9') || (text[i] >= 'a' && text[i] <= 'f');
    if (kPattern[i] == '-' ? text[i] != '-' : !digit) return false;
  }
  return true;
}

}  // namespace

const char* ParseTraceparent(std::string_view text, TraceContext& out) {
  if (text.size() < kPattern.size() || !MatchesPattern(text)) {
    return "is not a lowercase traceparent such as "
           "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  }
  const std::string_view version = text.substr(0, 2);
  if (version == "ff") return "has the invalid version ff";
  const std::string_view suffix = text.substr(kPattern.size());
  if (!suffix.empty() && (version == "00" || suffix.front() != '-')) {
    return "has unexpected text after the first 55 characters";
  }
  const TraceContext context{
      .trace_high = ParseHexDigits(text.substr(kTraceAt, kWordDigits)),
      .trace_low = ParseHexDigits(text.substr(kTraceAt + kWordDigits, kWordDigits)),
      .span = ParseHexDigits(text.substr(kSpanAt, kWordDigits)),
      .flags =
          static_cast<std::uint8_t>(ParseHexDigits(text.substr(kTraceFlagsAt, 2)) & kKnownFlags)};
  if ((context.trace_high | context.trace_low) == 0) return "has an all-zero trace id";
  if (context.span == 0) return "has an all-zero parent id";
  out = context;
  return nullptr;
}

std::string FormatTraceparent(const TraceContext& context) {
  return std::format("00-{:016x}{:016x}-{:016x}-{:02x}", context.trace_high, context.trace_low,
                     context.span, context.flags);
}

std::string FormatTraceId(const TraceContext& context) {
  return FormatSpanId(context.trace_high) + FormatSpanId(context.trace_low);
}

std::string FormatSpanId(std::uint64_t span) {
  return std::format("{:016x}", span);
}

}  // namespace quorate::wire
