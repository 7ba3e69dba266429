#include "client/testing/relay/rest_calls.h"

#include <algorithm>
#include <map>
#include <sstream>

#include "client/common/fnv.h"
#include "client/common/parse.h"
#include "client/testing/relay/rest_text.h"
#include "client/types/level.h"
#include "quorate/level.h"

namespace quorate::testing::internal {
namespace {

constexpr std::string_view kKeyPath = "/v1/keys/";
constexpr std::string_view kLeasePath = "/v1/leases/";

struct RestTarget {
  explicit RestTarget(const std::string& text) : path(text.substr(0, text.find('?'))) {
    std::istringstream query(text.substr(std::min(path.size() + 1, text.size())));
    for (std::string part; std::getline(query, part, '&');) {
      const std::string name = part.substr(0, part.find('='));
      std::string value = part.substr(std::min(name.size() + 1, part.size()));
      std::ranges::replace(value, '+', ' ');
      parameters.emplace(name, DecodePercent(value));
      if (name != "read" && name != "on-unmet") without_level += "&" + part;
    }
    if (path.starts_with(kKeyPath)) key = DecodePercent(path.substr(kKeyPath.size()));
  }
  bool Has(const std::string& name) const { return parameters.contains(name); }
  std::string Get(const std::string& name) const {
    return Has(name) ? parameters.find(name)->second : "";
  }
  std::vector<std::string> ListedKeys() const {
    std::vector<std::string> keys;
    const auto [first, last] = parameters.equal_range("key");
    for (auto one = first; one != last; ++one) keys.push_back(one->second);
    return keys;
  }

  std::string path;
  std::string key;
  std::multimap<std::string, std::string> parameters;
  std::string without_level;  // the other parameters, each after an ampersand
};

// Nodes accept the header under two names, and ignore it on a keep-alive.
bool HasIdempotencyKey(const HttpExchange& exchange) {
  if (exchange.method == "PATCH" && exchange.target.starts_with(kLeasePath)) return false;
  return !exchange.Header("Idempotency-Key").empty() ||
         !exchange.Header("X-Idempotency-Key").empty();
}

CallText TextOfCall(const HttpExchange& exchange, std::string operation, std::string key) {
  return {.client = exchange.ClientName("http"),
          .operation = std::move(operation),
          .key = std::move(key),
          .port = Port::kHttp,
          .facts = {.fingerprint = Fnv1a64(exchange.body,
                                           Fnv1a64(exchange.target + exchange.Header("If-Match"))),
                    .is_deduplicated = HasIdempotencyKey(exchange)}};
}

// Shows the keys that a request selects, or else its path.
std::string ShowSubject(const RestTarget& target, KeySet& keys) {
  const bool watches = target.path == "/v1/watch";
  if (!watches && !target.path.starts_with("/v1/keys")) return ShowKey(target.path);
  if (!target.key.empty()) return ShowAndAdd(RangeOfKey(target.key), keys);
  if (target.Has("key")) return ShowAndAddEach(target.ListedKeys(), keys);
  Range range = Range::Prefix(target.Get("prefix"));
  range.first = std::max(range.first, target.Get(watches ? "from-key" : "from"));
  if (target.Has("to")) range.last = target.Get("to");
  return ShowAndAdd(range, keys);
}

// The rejection of a write with an idempotency key says nothing about earlier calls.
HttpResponse ImitateRestError(ImitatedError error, bool may_be_repeat) {
  const bool is_rejected = error == ImitatedError::kNoLeader;
  std::string fields = is_rejected ? R"("code":"NO_LEADER","message":"no leader is known")"
                                   : R"("code":"DEADLINE","message":"the deadline has passed")";
  fields += is_rejected && !may_be_repeat ? R"(,"class":"not_executed","maybe_applied":false)"
                                          : R"(,"class":"unknown","maybe_applied":true)";
  if (is_rejected && may_be_repeat) fields += R"(,"earlier_call_unknown":true)";
  HttpResponse response =
      JsonError(is_rejected ? 503 : 504, R"({"error":{)" + fields + ",\"attempts\":1}}\n");
  if (is_rejected) response.SetHeader("Retry-After", "1");
  return response;
}

// Reads.

// A range that is too wide only allows less.
ReadCall DescribeRead(const HttpExchange& exchange, const RestTarget& target) {
  if (!target.path.starts_with("/v1/keys"))
    return {TextOfCall(exchange, exchange.method, target.path)};
  ReadCall read{.text = TextOfCall(exchange, exchange.method, target.key),
                .range = RangeOfKey(target.key)};
  if (target.key.empty()) {
    read.text.key = target.Get("prefix") + target.Get("from") + target.Get("key");
    read.range = target.Has("prefix") ? Range::Prefix(target.Get("prefix"))
                                      : Range{target.Get("from"), target.Get("to")};
    read.keys = target.ListedKeys();
    read.is_listing = exchange.method == "GET" && !target.Has("count");
  }
  const Result<Level> level = ParseLevel(target.Get("read"));
  if (!level || IsLinearizable(quorate::internal::KindOf(*level))) return read;
  read.max_age = level->max_age;
  read.accepts_unmet = target.Get("on-unmet") == "serve" && !target.Has("count");
  read.is_of_the_past = level->as_of.has_value();
  read.min_index = level->token.value_or(Token()).index;
  // A count has its certificate in the body, where the relay cannot state an age.
  read.is_weak = !level->as_of && !target.Has("node") && !target.Has("sla") &&
                 (!target.Has("count") || !read.max_age);
  return read;
}

// The trace has each part of the response before the client does.
void ReplyToRead(HttpExchange& exchange, const RestTarget& target, HttpResponse response,
                 const std::function<void(Answer)>& record) {
  const bool has_body = exchange.method != "HEAD";
  if (target.path != "/v1/keys" || target.Has("count") || response.status != 200 || !has_body) {
    record(target.key.empty() ? AnswerOfDocument(response) : AnswerOfValue(response, has_body));
    return exchange.Reply(std::move(response));
  }
  RestListing listing(IndexOf(response));
  record(listing.Add(response.is_stream ? std::string_view() : response.body));
  exchange.Reply(std::move(response), [&](std::string_view lines) {
    record(listing.Add(lines));
    return true;
  });
}

void RelayRead(HttpExchange& exchange, const RestTarget& target, Injector& injector, int endpoint) {
  ReadCall read = DescribeRead(exchange, target);
  read.text.detail =
      ShowSubject(target, read.text.facts.read) + ShowRestOptions(target.parameters, exchange);
  ActiveCall call;
  const std::optional<PastState> state = injector.BeginRead(read, endpoint, call);
  if (!exchange.Admit(injector, call)) return;
  if (state) {
    exchange.target =
        target.path + "?read=as-of:" + std::to_string(state->index) + target.without_level;
  }
  std::optional<HttpResponse> response = exchange.Forward();
  if (!response) return;
  if (state) ImitateFollower(*state, *response, std::max(exchange.imitated_node - 1, 0));
  if (read.is_weak) injector.OnServed(endpoint, IndexOf(*response));
  ReplyToRead(exchange, target, *std::move(response),
              [&](Answer answer) { injector.SetResult(call, std::move(answer)); });
}

// Watches.

HttpResponse CompactedResponse(std::uint64_t from, std::uint64_t floor) {
  HttpResponse response;
  response.status_line = "HTTP/1.1 410 Gone";
  response.status = 410;
  response.body = R"({"error":{"code":"COMPACTED","class":")" +
                  std::string(ToString(ErrorClass::kNotExecuted)) + R"(","message":")" +
                  std::string(kCompactedMessage) +
                  R"(","maybe_applied":false,"attempts":1,"have":)" + std::to_string(floor) +
                  R"(,"want":)" + std::to_string(from) + "}}\n";
  response.SetHeader("Content-Type", "application/json");
  response.SetHeader("Content-Length", std::to_string(response.body.size()));
  return response;
}

std::optional<std::uint64_t> PositionOfWatch(const HttpExchange& exchange,
                                             const RestTarget& target) {
  std::string from = exchange.Header("Last-Event-ID");
  if (from.empty()) from = target.Get("from");
  if (from.empty()) return std::nullopt;
  if (const auto index = ParseNumber<std::uint64_t>(from)) return *index;
  const Result<Token> token = ParseToken(from);
  return token ? std::optional(token->index) : std::nullopt;
}

void RelayRestWatch(HttpExchange& exchange, const RestTarget& target, Injector& injector) {
  CallText text = TextOfCall(exchange, "watch", target.Get("prefix") + target.Get("key"));
  const std::uint64_t floor = injector.CompactedThrough(text);
  const std::optional<std::uint64_t> from = PositionOfWatch(exchange, target);
  text.detail = ShowSubject(target, text.facts.read) + ShowRestOptions(target.parameters, exchange);
  text.facts.position = from;
  if (from && *from + 1 < floor) {
    HttpResponse response = CompactedResponse(*from, floor);
    injector.Note(StartOfWatch(text), AnswerOfDocument(response));
    return exchange.Reply(std::move(response));
  }
  exchange.RelayWatch(injector, text, AnswerOfEvents, AnswerOfDocument);
}

// Writes.

// Finds the keys in the "then" of a transaction. They only label the call and suggest locks, which
// the cluster then confirms, so a search is enough.
std::vector<std::string> KeysOfTransaction(const std::string& body) {
  constexpr std::size_t kMaxKeys = 128;
  constexpr std::string_view kField = "\"key\"";
  std::vector<std::string> keys;
  std::size_t at = body.find("\"then\"");
  while (keys.size() < kMaxKeys && (at = body.find(kField, at)) != std::string::npos) {
    const std::size_t first = body.find('"', at += kField.size()) + 1;
    keys.push_back(body.substr(first, body.find('"', first) - first));
  }
  return keys;
}

void DescribeTransaction(const std::string& body, WriteCall& write) {
  const auto has = [&body](std::string_view field) {
    return body.find(field) != std::string::npos;
  };
  const std::vector<std::string> keys = KeysOfTransaction(body);
  write.text.operation = "txn";
  write.text.key = keys.empty() ? "" : keys.front();
  if (has("\"ttl_ms\"")) write.ttl_keys = keys;
  if (has("\"lease\"") || (has("\"ttl_ms\"") && has("\"if\""))) write.claims = keys;
}

std::string ShowRestWrite(const HttpExchange& exchange, const RestTarget& target,
                          RequestFacts& facts) {
  if (target.path == "/v1/txn") return ShowRestTransaction(exchange.body, facts);
  facts.accumulates = target.Has("incr") || target.Has("append");
  KeySet keys;
  const std::string subject = ShowSubject(target, keys);
  if (exchange.method != "PATCH" || facts.accumulates) facts.written = keys;
  if (!exchange.Header("If-Match").empty() || !exchange.Header("If-None-Match").empty())
    facts.compared = keys;
  const bool has_value = !keys.IsEmpty() && (exchange.method == "PUT" || target.Has("append"));
  return JoinParts(" ",
                   {subject, has_value ? ShowValue(exchange.body) : ShowRestObject(exchange.body)});
}

WriteCall DescribeWrite(const HttpExchange& exchange, const RestTarget& target) {
  WriteCall write{.text = TextOfCall(exchange, exchange.method, target.key),
                  .source_port = exchange.SourcePort()};
  write.text.detail = ShowRestWrite(exchange, target, write.text.facts) +
                      ShowRestOptions(target.parameters, exchange);
  if (target.path == "/v1/txn") {
    DescribeTransaction(exchange.body, write);
  } else if (target.path.starts_with("/v1/leases")) {
    const bool renews = exchange.method == "PATCH" && target.path.starts_with(kLeasePath);
    write.text.key = "lease";
    write.text.is_notable = !renews;
    write.role = renews ? WriteCall::Role::kKeepAlive : WriteCall::Role::kAuxiliary;
    if (!renews) return write;
    write.lease = ParseNumber<std::uint64_t>(target.path.substr(kLeasePath.size())).value_or(0);
  } else {
    const bool creates =
        exchange.Header("If-None-Match") == "*" || exchange.Header("If-Match") == "\"0\"";
    if (target.Has("ttl")) write.ttl_keys = {target.key};
    if (target.Has("lease") || (target.Has("ttl") && creates)) write.claims = {target.key};
  }
  return write;
}

// The result of an idempotency key may be that of an earlier attempt.
WriteOutcome DescribeOutcome(const HttpResponse& response) {
  const bool is_false = response.body.find("\"succeeded\":false") != std::string::npos;
  const bool is_repeat = response.body.find("\"repeated\":true") != std::string::npos;
  return {.answer = AnswerOfDocument(response),
          .executed = IndexOf(response) != 0 || response.status == 412,
          .succeeded = response.status == 200 && !is_false,
          .index = is_repeat ? 0 : IndexOf(response)};
}

}  // namespace

void ImitateFollower(const PastState& state, HttpMessage& response, int follower) {
  const auto node = ParseNumber<std::uint64_t>(response.Header("Quorate-Node"));
  if (!node) return;
  const std::uint64_t offset = kImitatedNodeOffset * (1 + state.other_node);
  response.SetHeader("Quorate-Node",
                     std::to_string(*node + offset + static_cast<std::uint64_t>(follower)));
  response.SetHeader("Quorate-Basis", state.age ? "anchor" : "none");
  response.SetHeader("Quorate-Fresh-Index", "");
  response.SetHeader("Quorate-Age-Ms", "");
  if (!state.age) return;
  const std::int64_t us = state.age->count();
  response.SetHeader("Quorate-Age-Ms",
                     std::to_string(us / 1000) + "." + std::to_string(1000 + us % 1000).substr(1));
}

void RelayRestCall(HttpExchange& exchange, Injector& injector, int endpoint) {
  const RestTarget target(exchange.target);
  const bool reads = exchange.method == "GET" || exchange.method == "HEAD";
  const bool may_be_repeat = !reads && HasIdempotencyKey(exchange);
  exchange.imitate_error = [may_be_repeat](ImitatedError error) {
    return ImitateRestError(error, may_be_repeat);
  };
  if (reads && target.path == "/v1/watch") return RelayRestWatch(exchange, target, injector);
  const bool has_data = target.path.starts_with("/v1/keys") ||
                        target.path.starts_with("/v1/leases") ||
                        target.path.starts_with("/v1/history");
  if (reads && has_data) return RelayRead(exchange, target, injector, endpoint);
  if (reads || !target.path.starts_with("/v1/")) return exchange.RelayUnchanged();
  exchange.RelayWrite(injector, DescribeWrite(exchange, target), DescribeOutcome);
}

}  // namespace quorate::testing::internal
