#include "jepsen/workload/http/calls.h"

#include <array>
#include <nlohmann/json.hpp>
#include <utility>
#include <variant>

#include "base/json_text.h"
#include "jepsen/workload/http/replies.h"

namespace quorate::workload::http {
namespace {

using Json = nlohmann::ordered_json;

// The client waits this much longer than its deadline, so that it gets the node's own verdict.
constexpr std::chrono::milliseconds kReplyMargin{250};

std::string InMilliseconds(std::chrono::milliseconds time) {
  return std::to_string(time.count()) + "ms";
}

Request ForKey(const char* method, const std::string& key) {
  return {.method = method, .target = "/v1/keys/" + PercentEncoded(key)};
}

Request ForRange(const char* method, const Range& range) {
  Request request{.method = method, .target = "/v1/keys"};
  request.Add("from", range.first);
  request.Add("to", range.last);
  return request;
}

Request ForChange(const Change& change, Variety& variety) {
  if (change.kind == Change::Kind::kDelete) {
    return variety.Of(0.3) ? ForRange("DELETE", Range::Key(change.key))
                           : ForKey("DELETE", change.key);
  }
  Request request = ForKey(change.kind == Change::Kind::kPut ? "PUT" : "PATCH", change.key);
  request.body = change.value;
  if (change.kind == Change::Kind::kIncrement) request.Add("incr", std::to_string(change.by));
  if (change.kind == Change::Kind::kAppend) request.Add("append", "true");
  if (change.ttl.count() > 0) request.Add("ttl", InMilliseconds(change.ttl));
  return request;
}

Json ToJson(const Compare& compare) {
  constexpr std::array kRelations = {"=", "!=", "<", ">", "<=", ">="};
  Json json = {{"key", compare.key},
               {"is", kRelations.at(static_cast<std::size_t>(compare.relation))}};
  if (const auto* revision = std::get_if<std::uint64_t>(&compare.with)) json["index"] = *revision;
  if (const auto* value = std::get_if<std::string>(&compare.with)) json["value"] = *value;
  if (const auto* sum = std::get_if<Compare::Integer>(&compare.with)) json["number"] = sum->value;
  return json;
}

Json ToJson(const Change& change) {
  using Kind = Change::Kind;
  constexpr std::array kOperations = {"put", "del", "incr", "append", "get", "touch"};
  Json json = {{"operation", kOperations.at(static_cast<std::size_t>(change.kind))},
               {"key", change.key}};
  if (change.kind == Kind::kPut || change.kind == Kind::kAppend) json["value"] = change.value;
  if (change.kind == Kind::kIncrement) json["by"] = change.by;
  if (change.ttl.count() > 0) json["ttl_ms"] = change.ttl.count();
  return json;
}

template <typename Part>
Json ToJson(const std::vector<Part>& parts) {
  Json list = Json::array();
  for (const Part& part : parts) list.push_back(ToJson(part));
  return list;
}

std::string BodyOf(const Transaction& transaction) {
  const Json body = {{"if", ToJson(transaction.when)},
                     {"then", ToJson(transaction.then)},
                     {"else", ToJson(transaction.otherwise)}};
  return JsonText(body);
}

}  // namespace

Calls::Call<GetReply> Calls::Get(std::string key, ReadOptions options) {
  const Request request = ForKey("GET", key);
  const auto reply = co_await Read(request, options);
  co_return reply.and_then(GetReplyOf);
}

Calls::Call<MultiGetReply> Calls::MultiGet(std::vector<std::string> keys, ReadOptions options) {
  Request request{.target = "/v1/keys"};
  for (const std::string& key : keys) request.Add("key", key);
  const auto reply = co_await Read(request, options);
  co_return reply.and_then(ItemsOf);
}

Calls::Call<MultiGetReply> Calls::Scan(Range range, ReadOptions options) {
  Request request = ForRange("GET", range);
  if (caller_.variety.Of(0.3)) request.Add("end-marker", "true");
  const auto reply = co_await Read(request, options);
  co_return reply.and_then(ItemsOf);
}

Calls::Call<WriteReply> Calls::Apply(Change change, WriteOptions options) {
  Request request = ForChange(change, caller_.variety);
  if (options.return_previous) request.Add("return-previous", "true");
  const auto reply = co_await Write(request, options);
  co_return reply.and_then(WriteReplyOf);
}

Calls::Call<WriteReply> Calls::PutIfAt(std::uint64_t revision, Change put, WriteOptions options) {
  Request request = ForChange(put, caller_.variety);
  if (revision == 0 && caller_.variety.Of(0.5)) {
    request.headers["If-None-Match"] = "*";
  } else {
    // A list is evaluated in another way. No key ever has its first revision.
    const std::string others = caller_.variety.Of(0.3) ? "\"999999999999\", " : "";
    request.headers["If-Match"] = others + '"' + std::to_string(revision) + '"';
  }
  const auto reply = co_await Write(request, options);
  co_return reply.and_then(WriteReplyOf);
}

Calls::Call<TransactionReply> Calls::Execute(Transaction transaction, WriteOptions options) {
  Request request{.method = "POST", .target = "/v1/txn", .body = BodyOf(transaction)};
  request.headers["Content-Type"] = "application/json";
  if (caller_.variety.Of(0.5)) request.Add("range", "true");
  const auto reply = co_await Write(request, options);
  co_return reply.and_then(TransactionReplyOf);
}

Calls::Call<Reply> Calls::Read(Request request, const ReadOptions& options) {
  constexpr std::array kOnUnmet = {"wait", "refuse", "serve"};
  Level level = options.level;
  if (!level.max_age && options.session_guarantees.value_or(caller_.session_guarantees)) {
    level.token = caller_.client.Seen();
  }
  request.Add("read", ToString(level));
  request.Add("on-unmet", kOnUnmet.at(static_cast<std::size_t>(level.on_unmet)));
  return Send(std::move(request), options.node, options.timeout);
}

Calls::Call<Reply> Calls::Write(Request request, const WriteOptions& options) {
  const std::string& key = options.idempotency_key;
  if (!key.empty()) request.headers["Idempotency-Key"] = key;
  return Send(std::move(request), options.node, options.timeout);
}

Calls::Call<Reply> Calls::Send(Request request, std::uint64_t node,
                               std::chrono::milliseconds timeout) {
  if (timeout.count() == 0) timeout = caller_.timeout;
  request.Add("deadline", InMilliseconds(timeout));
  if (node != 0) request.Add("node", std::to_string(node));
  auto reply = co_await ports_.Exchange(port_, std::move(request), timeout + kReplyMargin);
  if (!reply) co_return reply;
  if (const auto token = ParseToken(reply->Header("quorate-token"))) caller_.client.Include(*token);
  co_return reply;
}

}  // namespace quorate::workload::http
