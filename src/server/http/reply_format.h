// The status line, headers and chunk framing of HTTP replies.
#pragma once

#include <cstddef>
#include <ctime>
#include <string>
#include <string_view>

#include "src/gateway/message/message.h"

namespace quorate::server {

inline constexpr std::string_view kHttpLineEnd = "\r\n";  // also follows the data of a chunk
inline constexpr std::string_view kHttpLastChunk = "0\r\n\r\n";

// "Sun, 06 Nov 1994 08:49:37 GMT"
std::string FormatHttpDate(std::time_t time);

// Appends everything before the body. A streamed reply that is not `chunked` has no stated length,
// and ends with its connection.
void AppendReplyHead(std::string& out, const HttpReply& reply, bool chunked, bool keep_alive);

// Appends the line that precedes a chunk of `bytes` bytes.
void AppendChunkSize(std::string& out, std::size_t bytes);

}  // namespace quorate::server
