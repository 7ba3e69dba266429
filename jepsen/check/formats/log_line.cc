#include "jepsen/check/formats/log_line.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>

namespace quorate::check {
namespace {

constexpr std::string_view kBlanks = " \t";
constexpr std::string_view kOldPrefix = "jepsen.util - ";
// Jepsen 0.3.12 moved the logging of operations to jepsen.print.
constexpr std::array<std::string_view, 2> kLoggers = {"jepsen.util", "jepsen.print"};

std::string_view SkipBlanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(kBlanks), text.size()));
}

// Removes the first word and the blanks after it.
std::string_view TakeWord(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find_first_of(kBlanks));
  text = SkipBlanks(text.substr(word.size()));
  return word;
}

struct EventStart {
  std::size_t offset = std::string_view::npos;  // of the process
  bool is_info = false;
};

// Finds "<process> :<type> :<f>". The operations that an analysis prints are maps, and do not
// match.
EventStart FindEventStart(std::string_view line) {
  std::string_view rest = SkipBlanks(line);
  std::string_view process = TakeWord(rest);
  while (!rest.empty()) {
    const std::string_view type = TakeWord(rest);
    const bool is_type = type == ":invoke" || type == ":ok" || type == ":fail" || type == ":info";
    if (is_type && rest.starts_with(':') && !process.ends_with(":type") &&
        process.find_first_of("{[(") == std::string_view::npos) {
      return {.offset = static_cast<std::size_t>(process.data() - line.data()),
              .is_info = type == ":info"};
    }
    process = type;
  }
  return {};
}

// The offset of the message of a logger of operations, or 0. `prefix` ends before any event, whose
// value or error may name a logger too.
std::size_t FindMessage(std::string_view prefix) {
  for (const std::string_view logger : kLoggers) {
    const std::size_t at = prefix.find(logger);
    if (at == std::string_view::npos) continue;
    return std::min(prefix.find_first_not_of(" \t:-", at + logger.size()), prefix.size());
  }
  return 0;
}

// Finds a time such as "2026-08-03 10:00:01,250".
std::optional<std::int64_t> FindTimestamp(std::string_view prefix) {
  constexpr std::string_view kLayout = "0000-00-00 00:00:00,000";
  const std::size_t dash = prefix.find('-');
  if (dash == std::string_view::npos || dash < 4) return std::nullopt;
  const std::string_view text = prefix.substr(dash - 4, kLayout.size());
  const auto fits = [](char byte, char expected) {
    return (byte >= '0' && byte <= '9') == (expected == '0');
  };
  if (!std::ranges::equal(text, kLayout, fits)) return std::nullopt;
  const auto field = [&](std::size_t at, std::size_t digits) {
    unsigned number = 0;
    std::from_chars(text.data() + at, text.data() + at + digits, number);
    return number;
  };
  namespace chrono = std::chrono;
  const chrono::year year(static_cast<int>(field(0, 4)));
  const auto date = year / chrono::month(field(5, 2)) / chrono::day(field(8, 2));
  // Nanoseconds since 1970 overflow for dates that are centuries away.
  if (!date.ok() || year < chrono::year(1970) || year > chrono::year(2100)) return std::nullopt;
  const chrono::nanoseconds time = chrono::sys_days(date).time_since_epoch() +
                                   chrono::hours(field(11, 2)) + chrono::minutes(field(14, 2)) +
                                   chrono::seconds(field(17, 2)) +
                                   chrono::milliseconds(field(20, 3));
  return time.count();
}

}  // namespace

LogLine ParseLogLine(std::string_view line) {
  const EventStart event = FindEventStart(line);
  const std::size_t message = FindMessage(line.substr(0, event.offset));
  const std::string_view prefix = line.substr(0, message);
  const bool is_event = event.offset == line.size() - SkipBlanks(line.substr(message)).size();
  return {.message = line.substr(is_event ? event.offset : message),
          .is_event = is_event,
          .hides_event = event.offset != std::string_view::npos && !is_event && !event.is_info,
          .is_old = prefix.find(kOldPrefix) != std::string_view::npos,
          .time_ns = FindTimestamp(prefix)};
}

}  // namespace quorate::check
