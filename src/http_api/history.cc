// Handlers for the status of history and for the versions of a key.
#include "src/format/history.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "src/format/arguments.h"
#include "src/http_api/exchange.h"

namespace quorate::http_api {

void GetHistory(const Exchange& exchange) {
  exchange.client().AsyncReadHistory(
      exchange.read_options(), [respond = exchange.respond](const Result<HistoryPage>& page) {
        if (!page) return respond(gateway::ErrorReply(page.error()));
        Json json;
        AddHistoryStatus(json, page->status);
        respond(gateway::JsonReadReply(std::move(json), respond.Certify(*page)));
      });
}

void GetVersions(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  const Parsed<Token> after = ParseWatchFrom(parameters.after.value_or("0"));
  if (!after)
    return exchange.respond(gateway::ErrorReply(400, "INVALID", "after: " + after.error()));
  constexpr std::uint64_t kMaxLimit = std::numeric_limits<std::uint32_t>::max();
  const VersionQuery query{
      .key = exchange.key,
      .after = after->index,
      .limit = static_cast<std::uint32_t>(std::min(parameters.limit, kMaxLimit))};
  exchange.client().AsyncListVersions(
      query, exchange.read_options(),
      [respond = exchange.respond, query](const Result<HistoryPage>& page) {
        if (!page) return respond(gateway::ErrorReply(page.error()));
        if (page->versions.empty() && !page->more && query.after == 0) {
          return respond(
              gateway::ErrorReply(404, "KEY_NOT_FOUND", "history has no version of this key"));
        }
        Json json;
        json["versions"] = Json::array();
        for (const KeyVersion& version : page->versions) {
          json["versions"].push_back(ToJson(query.key, version));
        }
        json["more"] = page->more;
        json["floor"] = page->status.floor;
        respond(gateway::JsonReadReply(std::move(json), respond.Certify(*page)));
      });
}

}  // namespace quorate::http_api
