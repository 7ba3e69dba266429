#include "tools/trace/log_line.h"

#include <charconv>
#include <chrono>
#include <cstddef>

namespace quorate::tools {
namespace {

constexpr std::string_view kJsonLogLineStart = R"({"time":")";

// Removes the name of a field from the end of `text`: ` term=` or `,"term":`.
bool PopFieldName(std::string_view& text, std::string_view name, bool json) {
  std::string_view rest = text;
  for (const std::string_view part :
       {std::string_view(json ? "\":" : "="), name, std::string_view(json ? ",\"" : " ")}) {
    if (!rest.ends_with(part)) return false;
    rest.remove_suffix(part.size());
  }
  text = rest;
  return true;
}

// Removes the last field of `text` if it has this name and is a number.
template <typename Number>
std::optional<Number> PopLogField(std::string_view& text, std::string_view name, bool json) {
  std::string_view rest = text.substr(0, text.find_last_not_of("-0123456789") + 1);
  const std::string_view digits = text.substr(rest.size());
  Number number = 0;
  if (!PopFieldName(rest, name, json) ||
      std::from_chars(digits.data(), digits.data() + digits.size(), number).ec != std::errc()) {
    return std::nullopt;
  }
  text = rest;
  return number;
}

std::optional<double> PopLogTime(std::string_view& text, std::string_view name, bool json) {
  return PopLogField<std::int64_t>(text, name, json).transform([](std::int64_t time) {
    return static_cast<double>(time);
  });
}

// The number after the first occurrence of `label`.
std::optional<std::uint64_t> NumberAfterLabel(std::string_view line, std::string_view label) {
  const std::size_t at = line.find(label);
  if (at == std::string_view::npos) return std::nullopt;
  line.remove_prefix(at + label.size());
  std::uint64_t number = 0;
  const auto parsed = std::from_chars(line.data(), line.data() + line.size(), number);
  return parsed.ec == std::errc() ? std::optional(number) : std::nullopt;
}

// A mark is read from the end of the line, so that a user's text in a value cannot imitate it.
std::optional<ClockMark> PopClockMark(std::string_view& text, std::uint64_t node, bool json) {
  const auto step = PopLogTime(text, "clock_step_ms", json);
  const auto uptime = PopLogTime(text, "uptime_ms", json);
  const auto run = PopLogField<std::uint64_t>(text, "run", json);
  if (!uptime || !run) return std::nullopt;
  return ClockMark{{node, *run}, *uptime, step.value_or(0)};
}

// `text` is a line without its mark.
std::optional<PeerUptime> ParsePeerUptime(std::string_view text, bool json) {
  const auto older = PopLogTime(text, "older_ms", json);
  const auto run = PopLogField<std::uint64_t>(text, "peer_run", json);
  const auto error = PopLogTime(text, "within_ms", json);
  const auto ahead = PopLogTime(text, "ahead_ms", json);
  const auto peer = PopLogField<std::uint64_t>(text, "peer", json);
  if (!older || !run || !error || !ahead || !peer) return std::nullopt;
  if (!text.ends_with(json ? R"("peer clock")" : " peer clock")) return std::nullopt;
  return PeerUptime{{*peer, *run}, *older, *error};
}

}  // namespace

std::optional<double> TimeOfLogLine(std::string_view line) {
  constexpr std::string_view kPattern = "0000-00-00T00:00:00.000";
  if (line.size() < kPattern.size()) return std::nullopt;
  if (line.starts_with(kJsonLogLineStart))
    return TimeOfLogLine(line.substr(kJsonLogLineStart.size(), kPattern.size()));
  for (std::size_t i = 0; i < kPattern.size(); ++i) {
    const bool is_digit = line[i] >= '0' && line[i] <= '9';
    if (kPattern[i] == '0' ? !is_digit : line[i] != kPattern[i]) return std::nullopt;
  }
  const auto number = [line](std::size_t at, std::size_t digits) {
    int value = 0;
    for (const char digit : line.substr(at, digits)) value = 10 * value + (digit - '0');
    return value;
  };
  const auto date = std::chrono::year(number(0, 4)) / number(5, 2) / number(8, 2);
  if (!date.ok()) return std::nullopt;
  const auto time = std::chrono::sys_days(date).time_since_epoch() +
                    std::chrono::hours(number(11, 2)) + std::chrono::minutes(number(14, 2)) +
                    std::chrono::seconds(number(17, 2)) + std::chrono::milliseconds(number(20, 3));
  return static_cast<double>(time.count());
}

LogLine ParseLogLine(std::string_view line) {
  const bool json = line.starts_with(kJsonLogLineStart);
  line = line.substr(0, line.find_last_not_of(json ? "}\r\n" : "\r\n") + 1);
  LogLine parsed{.node = NumberAfterLabel(line, json ? R"(,"node":)" : " node=").value_or(0)};
  const auto term = NumberAfterLabel(line, json ? R"(,"term":)" : " term=");
  const auto leader = NumberAfterLabel(line, json ? R"(,"leader":)" : " leader=");
  if (term && leader && *leader != 0) parsed.election = Election(*term, *leader);
  parsed.mark = PopClockMark(line, parsed.node, json);
  if (parsed.mark) parsed.peer = ParsePeerUptime(line, json);
  return parsed;
}

}  // namespace quorate::tools
