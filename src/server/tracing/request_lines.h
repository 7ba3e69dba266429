// The log lines about slow and rejected requests.
#pragma once

#include "raft/types.h"
#include "src/server/tracing/request_record.h"
#include "src/server/util/logger.h"

namespace quorate::server {

// For the event loop's thread. `log` must outlive it.
class RequestLines {
 public:
  explicit RequestLines(const Logger& log) : log_(log) {}

  // The occasional lines of a quiet user have a rate limit of their own, so that a busy neighbour
  // cannot use it up.
  void Write(const RequestRecord& record, bool is_quiet_user, raft::Time now);

  // The rate limit that lines about rejected requests and rejected connections share.
  LogLimit& rejection_limit() { return rejection_limit_; }

 private:
  static constexpr int kLinesPerSecond = 10;

  const Logger& log_;
  LogLimit rejection_limit_{kLinesPerSecond};
  LogLimit slow_limit_{kLinesPerSecond};
  LogLimit quiet_limit_{kLinesPerSecond};
};

}  // namespace quorate::server
