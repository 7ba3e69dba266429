// The fixed limits and timeouts of the HTTP port. HttpLoad has the configurable ones.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "client/proto/limits.h"

namespace quorate::server {

// The port accepts this many connections in addition to its limit on event streams.
inline constexpr std::size_t kHttpSpareConnections = 1'000;
// Requests to /v1/ in flight, without event streams. They may also use half of the unused places
// for streams. The remaining spare connections are reserved for probes and metrics.
inline constexpr std::size_t kHttpMaxRequests = 900;
// The last sixteenth of the connections is for users who have at most this many.
inline constexpr std::size_t kHttpFewConnections = 16;
// Connections in a TLS handshake or in the middle of a header. They hold more memory than idle
// ones.
inline constexpr std::size_t kHttpMaxIncomplete = 1'000;
// The port stops accepting when this many handshakes wait for its threads, or a quarter of its
// limit on connections. A burst would otherwise exceed the limit above, and clients would be closed
// before their turn.
inline constexpr std::size_t kHttpMaxQueuedHandshakes = 512;

// Without this limit, the kernel would queue megabytes for each reader that has stopped reading.
inline constexpr int kHttpMaxUnsentSocketBytes = 128 << 10;

// Enough for the longest key, fully percent-encoded.
inline constexpr std::uint32_t kHttpMaxHeaderBytes = 16 << 10;
inline constexpr std::uint64_t kHttpMaxBodyBytes = wire::kMaxClientFrameBytes;

// The memory of an idle connection, and what TLS adds to it. The connections of one port may take a
// third of the memory for clients.
inline constexpr std::size_t kHttpConnectionBytes = 8 << 10;
inline constexpr std::size_t kHttpTlsBytes = 20 << 10;
// The memory of a request in progress, without its header and body. It includes a short reply.
inline constexpr std::size_t kHttpRequestBytes = 6 << 10;

inline constexpr std::chrono::seconds kHttpHandshakeTimeout{10};
// For the start of the next request, and again for the rest of its header.
inline constexpr std::chrono::seconds kHttpIdleTimeout{60};
// For the body of a request. A reply only has to make progress within this time.
inline constexpr std::chrono::seconds kHttpTransferTimeout{30};
// How long a connection waits for the client to close, after its last reply.
inline constexpr std::chrono::seconds kHttpLingerTimeout{2};
// While memory or connections are scarce, a client counts as stalled if it has accepted no output,
// or has not completed a request, for this long. ReaderPace gives a steady reader more time.
inline constexpr std::chrono::seconds kHttpScarceTimeout{2};

}  // namespace quorate::server
