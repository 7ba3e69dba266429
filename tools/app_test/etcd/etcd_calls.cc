#include "tools/app_test/etcd/etcd_calls.h"

#include <algorithm>
#include <sstream>
#include <utility>
#include <vector>

#include "client/common/fnv.h"
#include "client/testing/faults/notation.h"
#include "quorate/level.h"

namespace quorate::tools::app_test {
namespace {

using faults::WriteCall;

// The parts of a transaction, in both branches and at any depth.
struct TransactionParts {
  std::vector<pb::Compare> compares;
  std::vector<pb::RangeRequest> reads;
  std::vector<pb::RequestOp> writes;
  bool is_nested = false;

  // NOLINTNEXTLINE(misc-no-recursion): Protobuf's parser limits the depth
  void Add(const pb::TxnRequest& transaction) {
    compares.insert(compares.end(), transaction.compare().begin(), transaction.compare().end());
    for (const auto* branch : {&transaction.success(), &transaction.failure()}) {
      for (const pb::RequestOp& one : *branch) {
        if (one.has_request_txn()) {
          is_nested = true;
          Add(one.request_txn());
        } else if (one.has_request_range()) {
          reads.push_back(one.request_range());
        } else {
          writes.push_back(one);
        }
      }
    }
  }
};

// The first write names the call.
void AddPut(const pb::PutRequest& put, WriteCall& write) {
  if (put.lease() != 0) write.claims.push_back(put.key());
  if (write.text.key.empty()) write.text.key = put.key();
}

// Returns false if the transaction only reads.
bool AddTransaction(const pb::TxnRequest& transaction, WriteCall& write) {
  TransactionParts parts;
  parts.Add(transaction);
  for (const pb::RequestOp& one : parts.writes) {
    if (one.has_request_put()) AddPut(one.request_put(), write);
    if (write.text.key.empty()) write.text.key = one.request_delete_range().key();
  }
  return !parts.writes.empty();
}

// Widens the read to include these keys. The first key names the call.
void AddKeys(const std::string& key, const std::string& range_end, faults::ReadCall& read) {
  const Range range = RangeOfEtcdKeys(key, range_end);
  const bool is_first = read.text.key.empty();
  if (is_first) {
    read.text.key = key;
    read.range = range;
  }
  const bool is_open = range.last.empty() || read.range.last.empty();
  read.range = {std::min(read.range.first, range.first),
                is_open ? "" : std::max(read.range.last, range.last)};
  if (is_first || !read.keys.empty()) read.keys.push_back(key);
  if (!range_end.empty()) read.keys.clear();
}

// A level overrides `serializable`.
void ApplyLevel(std::string_view text, faults::ReadCall& read) {
  const Level level = ParseLevel(text).value_or(kStrong);
  read.text.detail += faults::ShowOptions({faults::ShowKey(text)});
  if (level.as_of) read.text.facts.as_of = level.as_of->index;
  read.is_weak = !level.strong() && !level.as_of && level.max_lag == 0;
  read.max_age = level.max_age;
  read.min_index = level.token ? level.token->index : 0;
}

// As at a node, a transaction is serializable only if it consists of serializable ranges.
faults::ReadCall DescribeKeyRead(faults::CallText text, const TransactionParts& parts,
                                 std::string_view level) {
  faults::ReadCall read{.text = std::move(text)};
  for (const auto& range : parts.reads) AddKeys(range.key(), range.range_end(), read);
  for (const auto& compare : parts.compares) AddKeys(compare.key(), compare.range_end(), read);
  read.is_weak = !parts.is_nested && !parts.reads.empty() &&
                 std::ranges::all_of(parts.reads, &pb::RangeRequest::serializable);
  if (!level.empty()) ApplyLevel(level, read);
  const auto names_revision = [](const pb::RangeRequest& range) { return range.revision() > 0; };
  read.is_of_the_past = std::ranges::any_of(parts.reads, names_revision);
  if (read.is_of_the_past) read.is_weak = false;
  return read;
}

}  // namespace

faults::CallText EtcdRequest::Text(std::string key) const {
  faults::CallText text{
      .client = client, .operation = method, .key = std::move(key), .port = faults::Port::kEtcd};
  text.detail = ShowEtcdRequest(method, message, text.facts);
  text.facts.fingerprint = Fnv1a64(message);
  return text;
}

std::optional<WriteCall> DescribeEtcdWrite(const EtcdRequest& request) {
  const std::string& method = request.method;
  const std::string& message = request.message;
  WriteCall write{.text = request.Text()};
  if (method == "Put") {
    AddPut(DecodeEtcd<pb::PutRequest>(message), write);
  } else if (method == "DeleteRange" || method == "Unlock") {  // the key is the first field of both
    write.text.key = DecodeEtcd<pb::UnlockRequest>(message).key();
  } else if (method == "Txn") {
    if (!AddTransaction(DecodeEtcd<pb::TxnRequest>(message), write)) return std::nullopt;
  } else if (method == "Lock" || method == "Campaign") {  // both begin with a name and a lease
    const auto lock = DecodeEtcd<pb::LockRequest>(message);
    std::ostringstream key;
    key << lock.name() << '/' << std::hex << lock.lease();
    write.text.key = lock.name();
    write.claims = {key.str()};
  } else if (method == "LeaseKeepAlive") {
    write.role = WriteCall::Role::kKeepAlive;
    write.lease = static_cast<std::uint64_t>(DecodeEtcd<pb::LeaseKeepAliveRequest>(message).id());
  } else if (method == "LeaseGrant" || method == "LeaseRevoke" || method == "Resign" ||
             method == "Compact") {
    write.role = WriteCall::Role::kAuxiliary;
    write.text.is_notable = true;
  } else if (method != "Proclaim") {
    return std::nullopt;
  }
  return write;
}

std::optional<faults::ReadCall> DescribeEtcdRead(const EtcdRequest& request,
                                                 std::string_view level) {
  const std::string& method = request.method;
  faults::CallText text = request.Text();
  TransactionParts parts;
  if (method == "Range" || method == "RangeStream") {
    parts.reads = {DecodeEtcd<pb::RangeRequest>(request.message)};
    return DescribeKeyRead(std::move(text), parts, level);
  }
  if (method == "Txn") {
    parts.Add(DecodeEtcd<pb::TxnRequest>(request.message));
    if (!parts.writes.empty()) return std::nullopt;
    text.operation = "ReadTxn";  // a site apart from the transactions that write the key
    return DescribeKeyRead(std::move(text), parts, level);
  }
  if (method == "Leader") {
    return faults::ReadCall{request.Text(DecodeEtcd<pb::LeaderRequest>(request.message).name())};
  }
  if (method == "LeaseTimeToLive" || method == "LeaseLeases") return faults::ReadCall{text};
  return std::nullopt;
}

std::optional<faults::CallText> DescribeEtcdWatch(const EtcdRequest& request) {
  if (request.method == "Observe") {
    return request.Text(DecodeEtcd<pb::LeaderRequest>(request.message).name());
  }
  if (request.method != "Watch") return std::nullopt;
  const auto watch = DecodeEtcd<pb::WatchRequest>(request.message);
  if (!watch.has_create_request()) return std::nullopt;
  return request.Text(watch.create_request().key());
}

// Every other response begins with its header, which is all that an UnlockResponse has.
std::uint64_t RevisionOfResponse(std::string_view method, std::string_view response) {
  return static_cast<std::uint64_t>(
      method == "RangeStream"
          ? DecodeEtcd<pb::RangeStreamResponse>(response).range_response().header().revision()
          : DecodeEtcd<pb::UnlockResponse>(response).header().revision());
}

// A write that changes nothing may report the revision of an earlier one, so the index stays 0.
faults::WriteOutcome DescribeEtcdOutcome(std::string_view method, std::string_view response,
                                         const faults::HttpMessage& trailers,
                                         std::string_view body) {
  using Status = faults::Answer::Status;
  const std::uint64_t revision = RevisionOfResponse(method, response);
  if (revision == 0) return {.answer = AnswerOfEtcdError(trailers, body)};
  Status status = Status::kOk;
  if (method == "Txn" && !DecodeEtcd<pb::TxnResponse>(response).succeeded())
    status = Status::kConditionFalse;
  if (method == "LeaseKeepAlive" && DecodeEtcd<pb::LeaseKeepAliveResponse>(response).ttl() <= 0)
    status = Status::kLeaseEnded;
  const std::string text =
      ShowEtcdResponse(method, response) +
      faults::FlagText(" (the lease has ended)", status == Status::kLeaseEnded);
  return {.answer = {text + faults::AtIndex(revision), status, revision},
          .executed = true,
          .succeeded = status == Status::kOk};
}

std::string EtcdMessageOf(faults::ImitatedError error) {
  return error == faults::ImitatedError::kNoLeader ? "etcdserver: no leader"
                                                   : "etcdserver: request timed out";
}

std::string EtcdJsonOf(faults::ImitatedError error) {
  const std::string message = EtcdMessageOf(error);
  return R"({"error":")" + message + R"(","code":14,"message":")" + message + "\"}";
}

}  // namespace quorate::tools::app_test
