// The frame flags with which a client keeps its writes in order when a node rejects one of them.
//
// A connection has several streams of writes. A run is the writes of one stream from one start flag
// to the next. After a node has rejected a write in a way that invites a retry, it executes no
// later write of that run. These are flags, because a node that lacks the memory for a request
// rejects it without reading its header.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::wire {

inline constexpr std::uint16_t kFlagStartsRun = 4;
// Streams count from 1. A write with stream 0 belongs to no run.
inline constexpr std::size_t kMaxWriteStream = 31;
inline constexpr unsigned kWriteStreamShift = 8;

constexpr std::uint16_t FlagsOfWrite(std::size_t stream, bool starts_run) {
  return static_cast<std::uint16_t>((stream << kWriteStreamShift) |
                                    (starts_run ? kFlagStartsRun : 0U));
}

constexpr std::size_t StreamOfWrite(std::uint16_t flags) {
  return (std::size_t{flags} >> kWriteStreamShift) & kMaxWriteStream;
}

}  // namespace quorate::wire
