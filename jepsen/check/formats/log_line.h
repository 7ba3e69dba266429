// Finds the event in a line of jepsen.log or history.txt.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace quorate::check {

struct LogLine {
  // What follows the name of the logger of operations, or else the whole line.
  std::string_view message;
  // `message` begins with a process and a type.
  bool is_event = false;
  // The line contains a client's event in another place, as from an unknown logger.
  bool hides_event = false;
  // The layout is that of 2014, when a :fail of a cas meant that it compared unequal.
  bool is_old = false;
  std::optional<std::int64_t> time_ns;
};

LogLine ParseLogLine(std::string_view line);

}  // namespace quorate::check
