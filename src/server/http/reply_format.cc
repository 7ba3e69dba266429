#include "src/server/http/reply_format.h"

#include <boost/beast/http/status.hpp>
#include <chrono>
#include <format>
#include <iterator>

namespace quorate::server {
namespace {

void AppendHttpHeader(std::string& out, std::string_view name, std::string_view value) {
  out.append(name).append(": ").append(value).append(kHttpLineEnd);
}

// Formats the date only once a second.
const std::string& CurrentHttpDate() {
  thread_local std::time_t formatted_at = -1;
  thread_local std::string date;
  if (const std::time_t now = std::time(nullptr); now != formatted_at) {
    formatted_at = now;
    date = FormatHttpDate(now);
  }
  return date;
}

}  // namespace

std::string FormatHttpDate(std::time_t time) {
  return std::format("{:%a, %d %b %Y %T} GMT",
                     std::chrono::sys_seconds(std::chrono::seconds(time)));
}

void AppendReplyHead(std::string& out, const HttpReply& reply, bool chunked, bool keep_alive) {
  const auto reason =
      boost::beast::http::obsolete_reason(static_cast<boost::beast::http::status>(reply.status));
  out.append("HTTP/1.1 ").append(std::to_string(reply.status)).push_back(' ');
  out.append(reason.data(), reason.size()).append(kHttpLineEnd);
  AppendHttpHeader(out, "Date", CurrentHttpDate());
  if (!reply.content_type.empty()) AppendHttpHeader(out, "Content-Type", reply.content_type);
  AppendHttpHeader(out, "Cache-Control", "no-store");
  for (const auto& [name, value] : reply.headers) AppendHttpHeader(out, name, value);
  if (reply.next_chunk) {
    AppendHttpHeader(out, "X-Accel-Buffering", "no");  // nginx would wait until its buffer is full
    if (chunked) AppendHttpHeader(out, "Transfer-Encoding", "chunked");
  } else if (reply.status != 204 && reply.status != 304) {
    AppendHttpHeader(out, "Content-Length", std::to_string(reply.body.size()));
  }
  AppendHttpHeader(out, "Connection", keep_alive ? "keep-alive" : "close");
  out.append(kHttpLineEnd);
}

void AppendChunkSize(std::string& out, std::size_t bytes) {
  std::format_to(std::back_inserter(out), "{:x}{}", bytes, kHttpLineEnd);
}

}  // namespace quorate::server
