#include "src/http_api/scan_lines.h"

#include <utility>

#include "src/format/line.h"
#include "src/gateway/message/replies.h"

namespace quorate::http_api {

std::string EndMarker(std::uint64_t count, const std::optional<std::string>& next) {
  Json json;
  json["end"] = true;
  json["count"] = count;
  json["more"] = next.has_value();
  if (next) AddBytes(json, "next", *next);
  return gateway::ToJsonLine(json);
}

std::size_t EstimateLines(const ScanPage& page) {
  constexpr std::size_t kSyntaxBytes = 64;
  std::size_t bytes = 0;
  for (const Item& item : page.items) bytes += item.key.size() + item.value.size() + kSyntaxBytes;
  return bytes;
}

// Some proxies present a broken connection as the end of the body. Each chunk but the last
// therefore stops inside a line, so that a truncated body is not valid JSON.
HttpChunk ScanLines::Format(const ScanPage& page, std::uint64_t count) {
  constexpr std::string_view kLineEnd = "}\n";
  std::string lines(std::exchange(held_back_, {}));
  lines.reserve(EstimateLines(page));
  std::optional<std::string> next;
  for (const Item& item : page.items) {
    if (ReachedLimit()) {
      next = descending_ ? key_at_limit_ : item.key;  // `to` is exclusive, and `from` is not
      break;
    }
    JsonLine line(std::move(lines));
    AddScanItem(line, item, keys_only_);
    lines = std::move(line).Finish();
    ++seen_;
    if (ReachedLimit()) key_at_limit_ = item.key;
  }
  if (count_only_) seen_ = count;
  const bool satisfied = end_marker_ ? next.has_value() : ReachedLimit();
  if (page.next && !satisfied) {
    if (lines.ends_with(kLineEnd)) held_back_ = kLineEnd;
    lines.resize(lines.size() - held_back_.size());
    return {std::move(lines)};
  }
  if (count_only_) lines += gateway::ToJsonLine({{"count", seen_}});
  if (end_marker_) lines += EndMarker(seen_, next);
  return {std::move(lines), HttpChunk::Then::kEnd};
}

HttpChunk ScanLines::Format(const Error& error) const {
  Json json;
  json["error"] = ToJson(error);
  return {std::string(held_back_) + gateway::ToJsonLine(json), HttpChunk::Then::kAbort};
}

}  // namespace quorate::http_api
