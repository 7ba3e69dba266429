#include "src/http_api/events.h"

#include <string_view>

#include "src/format/changes.h"
#include "src/gateway/message/replies.h"

namespace quorate::http_api {
namespace {

// The id is the position at which a client resumes. A browser sends it automatically on
// reconnecting.
std::string Event(std::string_view name, const Json& data, const std::optional<Token>& id) {
  std::string event;
  if (id) event.append("id: ").append(ToString(*id)).append("\n");
  event.append("event: ")
      .append(name)
      .append("\ndata: ")
      .append(gateway::ToJsonLine(data))
      .append("\n");
  return event;
}

}  // namespace

std::string ChangeEvents(const ChangePage& page) {
  std::string events;
  for (std::size_t i = 0; i < page.changes.size(); ++i) {
    events += Event("change", ToJson(page.changes[i]), ResumeTokenAfter(page, i + 1));
  }
  return events;
}

std::string CompleteEvent(const ChangePage& page) {
  Json data;
  data["index"] = page.next.index;
  data["age_ms"] = InMilliseconds(page.age);
  if (!page.trouble.empty()) data["trouble"] = page.trouble;
  // Until a node has answered, the position may be a bare index from the caller.
  const bool is_token = page.next.cluster_id != 0;
  return Event("complete", data, is_token ? std::optional(page.next) : std::nullopt);
}

std::string TroubleEvent(const std::optional<Token>& position, const std::string& trouble) {
  if (!position) return Event("trouble", {{"trouble", trouble}}, std::nullopt);
  return CompleteEvent({.next = *position, .trouble = trouble});
}

std::string ErrorEvent(const Error& error) {
  Json data;
  data["error"] = ToJson(error);
  return Event("error", data, std::nullopt);
}

}  // namespace quorate::http_api
