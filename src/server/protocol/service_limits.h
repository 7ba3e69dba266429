// Limits and timeouts that one node applies to its clients. Durations are in microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/types.h"

namespace quorate::server {

struct ServiceLimits {
  std::size_t max_connections = 10'000;
  // Limits on the unanswered requests of one connection.
  std::size_t max_in_flight_bytes = 16 << 20;
  std::size_t max_in_flight_requests = 65'536;
  // Limits on the replies that a client has not read. Above the first, the node stops reading from
  // the connection. Above the second, large reads wait.
  std::size_t pause_output_bytes = 4 << 20;
  std::size_t max_output_bytes = 16 << 20;
  std::size_t max_session_bytes = 320 << 20;  // see session_memory.h
  std::uint64_t max_idempotency_bytes = 1 << 30;
  raft::Duration hello_timeout{5'000'000};  // from connecting to the first frame
  // A paused client is disconnected if it reads nothing for this long.
  raft::Duration stalled_timeout{20'000'000};
  raft::Duration partial_frame_timeout{30'000'000};  // measured from the last byte received
  raft::Duration default_deadline{5'000'000};
  raft::Duration max_deadline{60'000'000};
  raft::Duration max_snapshot_deadline{3'600'000'000};  // a snapshot reads the whole database
  // Requests that take this long are logged. The default is 20 ms or ten times the usual latency,
  // whichever is greater.
  std::optional<raft::Duration> slow_request;
  std::size_t max_cursors = 16;  // per connection
  raft::Duration cursor_idle{30'000'000};
};

}  // namespace quorate::server
