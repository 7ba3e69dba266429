// Handlers for several keys. A read returns one line of JSON per key.
#include <string>
#include <utility>

#include "client/recipes/delete_all.h"
#include "src/format/arguments.h"
#include "src/http_api/exchange.h"
#include "src/http_api/scan_lines.h"

namespace quorate::http_api {
namespace {

void GetListedKeys(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  const auto done = [respond = exchange.respond, keys = parameters.keys,
                     end_marker = parameters.end_marker](const Result<MultiGetReply>& got) {
    if (!got) return respond(gateway::ErrorReply(got.error()));
    HttpReply reply{.content_type = kNdjson};
    for (const Json& item : ItemsToJson(keys, got->items)) reply.body += gateway::ToJsonLine(item);
    if (end_marker) reply.body += EndMarker(keys.size());
    respond.AddReadHeaders(reply, *got);
    respond(std::move(reply));
  };
  exchange.client().AsyncMultiGet(parameters.keys, exchange.read_options(), done);
}

HttpReply ReplyToRangeDelete(const DeleteRangeReply& gone) {
  Json json;
  json["deleted"] = gone.deleted;
  json["steps"] = gone.steps;
  AddWriteReply(json, gone.write);
  HttpReply reply = gateway::JsonReply(json);
  gateway::AddHeaders(reply, gone.write);
  return reply;
}

}  // namespace

void GetKeys(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  const bool is_range = parameters.prefix || parameters.from || parameters.to ||
                        parameters.limit > 0 || parameters.count || parameters.keys_only;
  if (!parameters.keys.empty() && is_range) {
    return exchange.respond(
        gateway::ErrorReply(400, "INVALID", "key cannot be combined with prefix, from or to"));
  }
  if (!parameters.keys.empty() && !parameters.separator.empty()) {
    return exchange.respond(
        gateway::ErrorReply(400, "INVALID", "key cannot be combined with separator"));
  }
  if (!parameters.keys.empty() && parameters.descending) {
    return exchange.respond(
        gateway::ErrorReply(400, "INVALID", "key cannot be combined with descending"));
  }
  if (parameters.count && parameters.limit > 0) {
    return exchange.respond(
        gateway::ErrorReply(400, "INVALID", "count cannot be combined with limit"));
  }
  if (!parameters.keys.empty()) return GetListedKeys(exchange);
  if (!exchange.parameters.sla.empty()) {
    return exchange.respond(
        gateway::ErrorReply(400, "INVALID", "sla applies only to named keys, not to a range"));
  }
  StreamRange(exchange);
}

void DeleteKeys(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  const auto risk = DescribeDeleteRisk({parameters.prefix, parameters.from, parameters.to}, "");
  if (risk && !parameters.yes) {
    return exchange.respond(
        gateway::ErrorReply(400, "INVALID", *risk + ": add the yes parameter to confirm"));
  }
  const WriteOptions options = exchange.write_options();
  const auto done = [respond = exchange.respond, has_key = !options.idempotency_key.empty()](
                        const Result<DeleteRangeReply>& gone) {
    if (gone) return respond(ReplyToRangeDelete(*gone));
    respond(gateway::ErrorReply(
        internal::AdviseSteps(gone.error(), "add the steps parameter", has_key)));
  };
  if (parameters.steps) {
    exchange.client().AsyncDeleteAllInSteps(parameters.range(), options, done);
  } else {
    exchange.client().AsyncDeleteAll(parameters.range(), options, done);
  }
}

}  // namespace quorate::http_api
