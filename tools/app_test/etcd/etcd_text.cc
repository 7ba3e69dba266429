#include "tools/app_test/etcd/etcd_text.h"

#include <vector>

#include "client/testing/faults/notation.h"
#include "client/testing/relay/json_view.h"

namespace quorate::tools::app_test {
namespace {

using faults::FlagText;
using faults::JoinParts;
using faults::NumberText;
using faults::RequestFacts;
using faults::ShowEach;
using faults::ShowKey;
using faults::ShowOptions;
using faults::ShowValue;

constexpr std::size_t kShownErrorBytes = 80;  // enough for etcd's messages

// Requests.

template <typename Message>
std::string ShowEtcdKeys(const Message& message, faults::KeySet& keys) {
  return ShowAndAdd(RangeOfEtcdKeys(message.key(), message.range_end()), keys);
}

std::string ShowEtcdPut(const pb::PutRequest& put, RequestFacts& facts) {
  return ShowAndAdd(faults::RangeOfKey(put.key()), facts.written) + " " + ShowValue(put.value()) +
         ShowOptions({NumberText("lease", put.lease()), FlagText("keep value", put.ignore_value()),
                      FlagText("keep lease", put.ignore_lease())});
}

std::string ShowEtcdRange(const pb::RangeRequest& range, RequestFacts& facts) {
  if (range.revision() > 0) facts.as_of = static_cast<std::uint64_t>(range.revision());
  return ShowEtcdKeys(range, facts.read) +
         ShowOptions({FlagText("serializable", range.serializable()),
                      NumberText("revision", range.revision()), NumberText("limit", range.limit()),
                      FlagText("keys only", range.keys_only()),
                      FlagText("count only", range.count_only()),
                      faults::SortText(range.sort_target(), range.sort_order() == pb::DESCEND),
                      NumberText("mod >=", range.min_mod_revision()),
                      NumberText("mod <=", range.max_mod_revision()),
                      NumberText("create >=", range.min_create_revision()),
                      NumberText("create <=", range.max_create_revision())});
}

// The node takes the operand from the field that the target names.
std::string OperandOf(const pb::Compare& compare) {
  switch (compare.target()) {
    case pb::VERSION:
      return std::to_string(compare.version());
    case pb::CREATE:
      return std::to_string(compare.create_revision());
    case pb::MOD:
      return std::to_string(compare.mod_revision());
    case pb::LEASE:
      return std::to_string(compare.lease());
    default:
      return ShowValue(compare.value());
  }
}

// Protobuf's parser limits the depth of a transaction.
struct EtcdSteps {
  std::string ShowAll(const pb::TxnRequest& transaction, RequestFacts& facts) const {
    return ShowTransaction(transaction.compare(), transaction.success(), transaction.failure(),
                           facts, *this);
  }

  std::string operator()(const pb::Compare& compare, RequestFacts& facts) const {
    return faults::NameAt(compare.target(), {"version", "create", "mod", "value", "lease"}) + "(" +
           ShowEtcdKeys(compare, facts.compared) + ") " +
           faults::NameAt(compare.result(), {"=", ">", "<", "!="}) + " " + OperandOf(compare);
  }

  std::string operator()(const pb::RequestOp& one, RequestFacts& facts) const {
    if (one.has_request_put()) return "put " + ShowEtcdPut(one.request_put(), facts);
    if (one.has_request_range()) return "get " + ShowEtcdRange(one.request_range(), facts);
    if (one.has_request_delete_range())
      return "del " + ShowEtcdKeys(one.request_delete_range(), facts.written);
    return ShowNested(facts,
                      [&](RequestFacts& inner) { return ShowAll(one.request_txn(), inner); });
  }
};

std::string ShowEtcdWatch(const pb::WatchCreateRequest& watch, RequestFacts& facts) {
  if (watch.start_revision() > 0)
    facts.position = static_cast<std::uint64_t>(watch.start_revision() - 1);
  const auto filter = [](int type) { return faults::NameAt(type, {"no puts", "no deletes"}); };
  return ShowEtcdKeys(watch, facts.read) + ShowOptions({NumberText("ID", watch.watch_id()),
                                                        ShowEach(watch.filters(), filter).Text()});
}

// Each pair of methods shares the numbers of its fields.
std::string ShowConcurrencyRequest(std::string_view method, std::string_view request,
                                   RequestFacts& facts) {
  if (method == "Lock" || method == "Campaign") {
    const auto campaign = DecodeEtcd<pb::CampaignRequest>(request);
    return ShowKey(campaign.name()) +
           FlagText(" " + ShowValue(campaign.value()), method == "Campaign") +
           ShowOptions({NumberText("lease", campaign.lease())});
  }
  if (method == "Proclaim" || method == "Resign") {
    const auto proclaim = DecodeEtcd<pb::ProclaimRequest>(request);
    return ShowAndAdd(faults::RangeOfKey(proclaim.leader().key()), facts.compared) +
           FlagText(" " + ShowValue(proclaim.value()), method == "Proclaim");
  }
  if (method == "Leader" || method == "Observe") {
    facts.read.MarkPartial();  // They report only one of the election's keys.
    return ShowKey(DecodeEtcd<pb::LeaderRequest>(request).name());
  }
  if (method != "Unlock") return "";
  // The key belongs to one holder, so it acts as a condition.
  return ShowAndAdd(faults::RangeOfKey(DecodeEtcd<pb::UnlockRequest>(request).key()),
                    facts.compared);
}

// Responses.

std::string ShowKeyValue(const pb::KeyValue& item) {
  return faults::ShowItem(item.key(), faults::UnlessEmpty(item.value()),
                          static_cast<std::uint64_t>(item.mod_revision()));
}

std::string ShowEtcdResult(const pb::RangeResponse& range) {
  return ShowPage(ShowEach(range.kvs(), ShowKeyValue), static_cast<std::uint64_t>(range.count()),
                  range.more());
}

std::string ShowEtcdResult(const pb::PutResponse& put) {
  return put.has_prev_kv() ? "was " + ShowKeyValue(put.prev_kv()) : "";
}

std::string ShowEtcdResult(const pb::DeleteRangeResponse& deletion) {
  return JoinParts(": ", {std::to_string(deletion.deleted()) + " deleted",
                          ShowEach(deletion.prev_kvs(), ShowKeyValue).Text()});
}

std::string ShowEtcdResult(const pb::TxnResponse& transaction) {
  std::vector<std::string> results;
  for (const pb::ResponseOp& one : transaction.responses()) {
    if (one.has_response_range()) results.push_back(ShowEtcdResult(one.response_range()));
    if (one.has_response_put()) results.push_back(ShowEtcdResult(one.response_put()));
    if (one.has_response_delete_range())
      results.push_back(ShowEtcdResult(one.response_delete_range()));
    if (one.has_response_txn()) results.push_back(ShowEtcdResult(one.response_txn()));
  }
  return faults::ShowBranch(transaction.succeeded(), results);
}

}  // namespace

Range RangeOfEtcdKeys(const std::string& key, const std::string& range_end) {
  const std::string to_the_end(1, '\0');
  return range_end.empty() ? faults::RangeOfKey(key)
                           : Range{key, range_end == to_the_end ? "" : range_end};
}

std::string ShowEtcdRequest(std::string_view method, std::string_view request,
                            RequestFacts& facts) {
  if (method == "Put") return ShowEtcdPut(DecodeEtcd<pb::PutRequest>(request), facts);
  if (method == "Range" || method == "RangeStream")
    return ShowEtcdRange(DecodeEtcd<pb::RangeRequest>(request), facts);
  if (method == "DeleteRange")
    return ShowEtcdKeys(DecodeEtcd<pb::DeleteRangeRequest>(request), facts.written);
  if (method == "Txn") return EtcdSteps().ShowAll(DecodeEtcd<pb::TxnRequest>(request), facts);
  if (method == "Watch")
    return ShowEtcdWatch(DecodeEtcd<pb::WatchRequest>(request).create_request(), facts);
  if (method == "Compact")
    return std::to_string(DecodeEtcd<pb::CompactionRequest>(request).revision());
  if (method == "LeaseGrant") {
    const auto grant = DecodeEtcd<pb::LeaseGrantRequest>(request);
    return JoinParts(", ", {NumberText("ID", grant.id()), "TTL " + std::to_string(grant.ttl())});
  }
  // The other requests for a lease begin with its ID.
  if (method.starts_with("Lease"))
    return NumberText("ID", DecodeEtcd<pb::LeaseRevokeRequest>(request).id());
  return ShowConcurrencyRequest(method, request, facts);
}

std::string ShowEtcdResponse(std::string_view method, std::string_view response) {
  if (method == "Put")
    return "ok" + ShowOptions({ShowEtcdResult(DecodeEtcd<pb::PutResponse>(response))});
  if (method == "Range") return ShowEtcdResult(DecodeEtcd<pb::RangeResponse>(response));
  if (method == "RangeStream")
    return ShowEtcdResult(DecodeEtcd<pb::RangeStreamResponse>(response).range_response());
  if (method == "DeleteRange") return ShowEtcdResult(DecodeEtcd<pb::DeleteRangeResponse>(response));
  if (method == "Txn") return ShowEtcdResult(DecodeEtcd<pb::TxnResponse>(response));
  if (method == "Leader") return ShowKeyValue(DecodeEtcd<pb::LeaderResponse>(response).kv());
  if (method == "Lock") return "holds " + ShowKey(DecodeEtcd<pb::LockResponse>(response).key());
  if (method == "Campaign")
    return "holds " + ShowKey(DecodeEtcd<pb::CampaignResponse>(response).leader().key());
  if (method == "LeaseLeases") {
    const auto id = [](const pb::LeaseStatus& lease) { return std::to_string(lease.id()); };
    return ShowEach(DecodeEtcd<pb::LeaseLeasesResponse>(response).leases(), id)
        .TextWithCount("lease");
  }
  if (method != "LeaseGrant" && method != "LeaseKeepAlive" && method != "LeaseTimeToLive")
    return "ok";
  const auto lease = DecodeEtcd<pb::LeaseTimeToLiveResponse>(response);  // all three begin alike
  return FlagText(NumberText("ID", lease.id()) + ", ", method == "LeaseGrant") + "TTL " +
         std::to_string(lease.ttl()) + ShowOptions({ShowEach(lease.keys(), ShowKey).Text()});
}

pb::WatchResponse DecodeWatchResponse(std::string_view method, std::string_view response) {
  if (method == "Watch") return DecodeEtcd<pb::WatchResponse>(response);
  const auto leader = DecodeEtcd<pb::LeaderResponse>(response);
  pb::WatchResponse watch;
  if (leader.has_kv()) *watch.add_events()->mutable_kv() = leader.kv();
  return watch;
}

faults::Answer AnswerOfEtcdWatch(const pb::WatchResponse& response) {
  using Status = faults::Answer::Status;
  faults::ChangeList changes;
  for (const pb::Event& event : response.events()) {
    const pb::KeyValue& item = event.kv();
    const auto index = static_cast<std::uint64_t>(item.mod_revision());
    changes.Add(
        item.key(), index,
        faults::ShowChange(item.key(), event.type() != pb::PUT, item.value(), index) +
            (event.has_prev_kv() ? " (was " + ShowValue(event.prev_kv().value()) + ")" : ""));
  }
  if (!response.events().empty()) return changes.ToAnswer();
  if (response.canceled()) {
    return {
        "canceled" + ShowOptions({NumberText("compact_revision", response.compact_revision()),
                                  faults::Printable(response.cancel_reason(), kShownErrorBytes)}),
        response.compact_revision() == 0 ? Status::kError : Status::kCompacted};
  }
  if (!response.created()) return {};
  return {"created" + faults::AtIndex(static_cast<std::uint64_t>(response.header().revision())),
          Status::kOk};
}

faults::Answer AnswerOfEtcdError(const faults::HttpMessage& trailers, std::string_view body) {
  constexpr std::string_view kNotFound = "5";  // These calls have this status only for a lease.
  const faults::JsonView document(body);
  const faults::JsonView error = document["error"].IsObject() ? document["error"] : document;
  const std::string code = trailers.Header("grpc-status") + error["code"].Text();
  const std::string message =
      faults::DecodePercent(trailers.Header("grpc-message")) + error["message"].Text();
  return {JoinParts(" ", {"error", faults::Printable(code)}) +
              ShowOptions({faults::Printable(message, kShownErrorBytes)}),
          code == kNotFound ? faults::Answer::Status::kLeaseEnded : faults::Answer::Status::kError};
}

}  // namespace quorate::tools::app_test
