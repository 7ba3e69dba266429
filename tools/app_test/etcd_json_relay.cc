#include "tools/app_test/etcd_json_relay.h"

#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "client/common/parse.h"
#include "src/format/base64.h"
#include "tools/app_test/etcd_calls.h"

namespace quorate::tools::app_test {
namespace {

using Document = nlohmann::json;
using faults::HttpExchange;
using faults::HttpResponse;

// The end of a path, and its method in gRPC.
constexpr std::array<std::pair<std::string_view, std::string_view>, 13> kGatewayMethods = {{
    {"/kv/range", "Range"},
    {"/kv/put", "Put"},
    {"/kv/deleterange", "DeleteRange"},
    {"/kv/txn", "Txn"},
    {"/watch", "Watch"},
    {"/lease/grant", "LeaseGrant"},
    {"/lease/keepalive", "LeaseKeepAlive"},
    {"/lease/revoke", "LeaseRevoke"},
    {"/lock/lock", "Lock"},
    {"/lock/unlock", "Unlock"},
    {"/election/campaign", "Campaign"},
    {"/election/proclaim", "Proclaim"},
    {"/election/resign", "Resign"},
}};

// The gateway accepts both names of a field. An absent one is null.
const Document& Member(const Document& object, const char* name, const char* other_name = "") {
  static const Document kAbsent;
  if (!object.is_object()) return kAbsent;
  return object.contains(name)         ? object[name]
         : object.contains(other_name) ? object[other_name]
                                       : kAbsent;
}

std::string BytesIn(const Document& value) {
  return value.is_string() ? DecodeBase64(value.get_ref<const std::string&>()).value_or("") : "";
}

std::int64_t IntegerIn(const Document& value) {
  if (value.is_number_integer()) return value.get<std::int64_t>();
  return value.is_string() ? ParseNumber<std::int64_t>(value.get<std::string>()).value_or(0) : 0;
}

pb::PutRequest PutIn(const Document& request) {
  pb::PutRequest put;
  put.set_key(BytesIn(Member(request, "key")));
  put.set_value(BytesIn(Member(request, "value")));
  put.set_lease(IntegerIn(Member(request, "lease")));
  return put;
}

pb::TxnRequest TransactionIn(const Document& request) {
  pb::TxnRequest transaction;
  for (const Document& compare : Member(request, "compare")) {
    transaction.add_compare()->set_key(BytesIn(Member(compare, "key")));
  }
  for (const char* branch : {"success", "failure"}) {
    for (const Document& one : Member(request, branch)) {
      if (!Member(one, "request_range", "requestRange").is_null()) continue;
      pb::RequestOp& operation = *transaction.add_success();
      if (const Document& put = Member(one, "request_put", "requestPut"); !put.is_null()) {
        *operation.mutable_request_put() = PutIn(put);
      } else {
        const Document& deleted = Member(one, "request_delete_range", "requestDeleteRange");
        operation.mutable_request_delete_range()->set_key(BytesIn(Member(deleted, "key")));
      }
    }
  }
  return transaction;
}

// Encodes the fields that DescribeEtcdWrite() reads.
std::string EncodeForDescription(std::string_view method, const Document& request) {
  if (method == "Txn") return TransactionIn(request).SerializeAsString();
  if (method == "Lock" || method == "Campaign") {
    pb::LockRequest lock;
    lock.set_name(BytesIn(Member(request, "name")));
    lock.set_lease(IntegerIn(Member(request, "lease")));
    return lock.SerializeAsString();
  }
  if (method != "LeaseKeepAlive") return PutIn(request).SerializeAsString();
  pb::LeaseKeepAliveRequest keep_alive;
  keep_alive.set_id(IntegerIn(Member(request, "ID")));
  return keep_alive.SerializeAsString();
}

// The highest revision that a piece of a response reports.
std::uint64_t RevisionIn(std::string_view text) {
  constexpr std::string_view kField = "\"revision\":\"";
  std::uint64_t highest = 0;
  for (std::size_t at = 0; (at = text.find(kField, at)) != std::string_view::npos;) {
    at += kField.size();
    const auto revision = ParseNumber<std::uint64_t>(text.substr(at, text.find('"', at) - at));
    highest = std::max(highest, revision.value_or(0));
  }
  return highest;
}

// A large response is a stream. Its header is in the first piece, which must keep its size.
void LowerRevisionIn(std::string& text, std::uint64_t revision) {
  const std::string before = "\"revision\":\"" + std::to_string(RevisionIn(text)) + '"';
  std::string after = "\"revision\":\"" + std::to_string(revision) + '"';
  after.resize(std::max(after.size(), before.size()), ' ');
  const std::size_t at = text.find(before);
  if (at != std::string::npos && after.size() == before.size())
    text.replace(at, before.size(), after);
}

void RelayJsonRange(HttpExchange& exchange, Document request, faults::Injector& injector,
                    int endpoint) {
  pb::RangeRequest range;
  range.set_key(BytesIn(Member(request, "key")));
  range.set_range_end(BytesIn(Member(request, "range_end", "rangeEnd")));
  range.set_revision(IntegerIn(Member(request, "revision")));
  range.set_serializable(Member(request, "serializable") == true);
  faults::ActiveCall call;
  const auto state =
      injector.BeginRead(DescribeEtcdRange(exchange.ClientName("etcd"), range), endpoint, call);
  if (state) {
    request["revision"] = state->index;
    exchange.body = request.dump();
  }
  std::optional<HttpResponse> response = exchange.Forward();
  if (!response) return;
  if (state) LowerRevisionIn(response->body, state->index);
  const Document reply = Document::parse(response->body, nullptr, /*allow_exceptions=*/false);
  const Document& records = Member(reply, "kvs");
  const std::string value = records.is_array() ? BytesIn(Member(records[0], "value")) : "";
  injector.SetResult(
      call, DescribeEtcdResult(
                RevisionIn(response->body),
                records.is_null() ? std::nullopt : std::optional<std::string_view>(value)));
  exchange.Reply(*std::move(response));
}

}  // namespace

void RelayEtcdJson(HttpExchange& exchange, faults::Injector& injector, int endpoint) {
  exchange.on_reply = [&injector, endpoint](std::string_view piece) {
    injector.OnServed(endpoint, RevisionIn(piece));
  };
  const auto* const route = std::ranges::find_if(
      kGatewayMethods, [&](const auto& one) { return exchange.target.ends_with(one.first); });
  Document request = Document::parse(exchange.body, nullptr, /*allow_exceptions=*/false);
  if (route == kGatewayMethods.end() || !request.is_object()) return exchange.RelayUnchanged();
  const std::string_view method = route->second;
  const std::string client = exchange.ClientName("etcd");
  if (method == "Range") return RelayJsonRange(exchange, std::move(request), injector, endpoint);
  if (method == "Watch") {
    const std::string key =
        BytesIn(Member(Member(request, "create_request", "createRequest"), "key"));
    return exchange.RelayWatch(injector, {client, "Watch", key}, "\"events\"");
  }
  const auto write = DescribeEtcdWrite(client, method, EncodeForDescription(method, request));
  if (!write) return exchange.RelayUnchanged();
  exchange.RelayWrite(injector, *write, [method](const HttpResponse& response) {
    const bool is_true = response.body.find("\"succeeded\":true") != std::string::npos;
    return DescribeEtcdOutcome(RevisionIn(response.body), method != "Txn" || is_true);
  });
}

}  // namespace quorate::tools::app_test
