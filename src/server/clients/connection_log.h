// Warns about rejected and closed client connections, at a limited rate.
#pragma once

#include <optional>
#include <string_view>

#include "src/server/util/logger.h"

namespace quorate::server {

class Connection;

// For the event loop's thread.
class ConnectionLog {
 public:
  // Identifies the connection in a warning. Empty members are omitted.
  struct Subject {
    std::optional<std::string_view> client{};
    const Connection* remote = nullptr;  // its address is looked up only if the line is written
  };

  ConnectionLog(const Logger& log, LogLimit& limit) : log_(log), limit_(limit) {}

  // Logs the subject, the details and the number of lines suppressed since the last one. Returns
  // false if the rate limit suppressed this line.
  bool Warn(std::string_view message, const Subject& subject, Logger::Fields details);

 private:
  const Logger& log_;
  LogLimit& limit_;
};

}  // namespace quorate::server
