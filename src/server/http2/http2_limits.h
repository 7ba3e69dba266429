// The limits and timeouts of HTTP/2 connections. Those of src/server/http apply as well.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace quorate::server {

inline constexpr std::size_t kHttp2MaxStreamsPerConnection = 10'000;
// A connection may have twice as many streams as remain free, so none can take them all.
inline constexpr std::size_t kHttp2MaxStreams = 50'000;
// A connection may open this many streams even if the port has reached its limit.
inline constexpr std::size_t kHttp2ReservedStreams = 32;

// The body of a request that is not gRPC. It holds the largest gRPC message in base64.
inline constexpr std::size_t kHttp2MaxBodyBytes = 4 << 20;

// The flow-control windows for requests.
inline constexpr std::uint32_t kHttp2StreamWindow = 1 << 20;
inline constexpr std::int32_t kHttp2ConnectionWindow = 16 << 20;
// A stream is not writable while it has queued this much output.
inline constexpr std::size_t kHttp2MaxQueuedBytes = 256 << 10;
// No stream is writable while their connection has queued this much.
inline constexpr std::size_t kHttp2MaxQueuedBytesPerConnection = std::size_t{128} << 20;

// The memory of an idle connection.
inline constexpr std::size_t kHttp2ConnectionBytes = 28 << 10;
// The memory of a call, without its headers and messages.
inline constexpr std::size_t kHttp2StreamBytes = 3 << 10;
// A stream reserves this much for those when it opens, so that a small call always completes.
inline constexpr std::size_t kHttp2ReservedStreamBytes = 2 << 10;

// For a stream whose flow-control window stays closed. It is long, because a client may open the
// window only after it has processed megabytes of messages.
inline constexpr std::chrono::seconds kHttp2StalledStreamTimeout{600};

}  // namespace quorate::server
