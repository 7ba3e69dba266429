// Handlers for leases. Exchange::key is the lease id in the path.
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "src/format/arguments.h"
#include "src/format/history.h"
#include "src/http_api/exchange.h"
#include "src/http_api/parsing/json_body.h"

namespace quorate::http_api {
namespace {

// Answers the request if the id is invalid.
std::optional<std::uint64_t> LeaseIdOrReject(const Exchange& exchange, const std::string& text) {
  const Parsed<std::uint64_t> id = ParseLeaseId(text);
  if (id) return *id;
  exchange.respond(gateway::ErrorReply(400, "INVALID", id.error()));
  return std::nullopt;
}

auto LeaseChangeHandler(const Exchange& exchange) {
  return [respond = exchange.respond](const Result<LeaseReply>& done) {
    if (!done) return respond(gateway::ErrorReply(done.error()));
    HttpReply reply = gateway::JsonReply(ToJson(*done));
    gateway::AddHeaders(reply, done->write);
    respond(std::move(reply));
  };
}

struct LeaseGrant {
  std::chrono::milliseconds ttl{0};
  std::uint64_t id = 0;
};

Parsed<LeaseGrant> ParseLeaseGrant(const Input& body) {
  FieldReader fields(body);
  if (const auto valid = ValidateFieldNames(body, {"ttl_ms", "lease"}); !valid) {
    fields.Fail(valid.error());
  }
  const LeaseGrant grant{.ttl = std::chrono::milliseconds(fields.Take(NumberIn(body, "ttl_ms"))),
                         .id = fields.LeaseId("lease")};
  return fields.Finish(grant).transform_error(
      [](const std::string& what) { return "the body " + what; });
}

}  // namespace

void GrantLease(const Exchange& exchange) {
  const Parsed<LeaseGrant> grant = ParseBody(exchange.request.body).and_then(ParseLeaseGrant);
  if (!grant) return exchange.respond(gateway::ErrorReply(400, "INVALID", grant.error()));
  exchange.client().AsyncGrantLease(grant->ttl, exchange.write_options().Lease(grant->id),
                                    LeaseChangeHandler(exchange));
}

void KeepLease(const Exchange& exchange) {
  if (!exchange.request.body.empty()) {
    return exchange.respond(gateway::ErrorReply(
        400, "INVALID", "a keep-alive takes no body: the TTL of a lease is fixed"));
  }
  if (const auto id = LeaseIdOrReject(exchange, exchange.key)) {
    // A keep-alive may be repeated, so it needs no session.
    exchange.client().AsyncRenewLease(*id, exchange.options<WriteOptions>(),
                                      LeaseChangeHandler(exchange));
  }
}

void RevokeLease(const Exchange& exchange) {
  if (const auto id = LeaseIdOrReject(exchange, exchange.key)) {
    exchange.client().AsyncRevokeLease(*id, exchange.write_options(), LeaseChangeHandler(exchange));
  }
}

void GetLease(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  if (parameters.after && !parameters.with_keys) {
    return exchange.respond(
        gateway::ErrorReply(400, "INVALID", "after applies only together with keys"));
  }
  const auto id = LeaseIdOrReject(exchange, exchange.key);
  if (!id) return;
  const auto done = [respond = exchange.respond,
                     with_keys = parameters.with_keys](const Result<LeaseDetails>& details) {
    if (!details) return respond(gateway::ErrorReply(details.error()));
    Json json = ToJson(details->lease);
    if (with_keys) {
      json["keys"] = KeysToJson(details->keys);
      json["more"] = !details->next.empty();
      if (!details->next.empty()) AddBytes(json, "next", details->next);
    }
    respond(gateway::JsonReadReply(std::move(json), respond.Certify(*details)));
  };
  Client& client = exchange.client();
  if (!parameters.with_keys) return client.AsyncReadLease(*id, exchange.read_options(), done);
  client.AsyncListLeaseKeys(*id, parameters.after.value_or(""), exchange.read_options(), done);
}

void GetLeases(const Exchange& exchange) {
  const std::string text = exchange.parameters.after.value_or("0");
  const auto after = text == "0" ? 0 : LeaseIdOrReject(exchange, text);
  if (!after) return;
  exchange.client().AsyncListLeases(
      *after, exchange.read_options(), [respond = exchange.respond](const Result<LeasePage>& page) {
        if (!page) return respond(gateway::ErrorReply(page.error()));
        Json json;
        json["leases"] = Json::array();
        for (const LeaseInfo& lease : page->leases) json["leases"].push_back(ToJson(lease));
        json["more"] = page->next != 0;
        if (page->next != 0) json["next"] = std::to_string(page->next);
        respond(gateway::JsonReadReply(std::move(json), respond.Certify(*page)));
      });
}

}  // namespace quorate::http_api
