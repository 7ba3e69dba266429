#include "tools/app_test/etcd_calls.h"

#include <sstream>
#include <utility>

namespace quorate::tools::app_test {
namespace {

using faults::Printable;
using faults::WriteCall;

template <typename Message>
Message DecodeEtcd(std::string_view bytes) {
  Message message;
  static_cast<void>(message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
  return message;
}

// The first write names the call.
void AddPut(const pb::PutRequest& put, WriteCall& write) {
  if (put.lease() != 0) write.claims.push_back(put.key());
  if (!write.text.key.empty()) return;
  write.text.key = put.key();
  write.text.detail = "'" + Printable(put.value(), 20) + "'";
}

// Returns false if the transaction only reads.
bool AddTransaction(const pb::TxnRequest& transaction, WriteCall& write) {
  bool writes = false;
  for (const auto* branch : {&transaction.success(), &transaction.failure()}) {
    for (const pb::RequestOp& one : *branch) {
      if (one.has_request_put()) AddPut(one.request_put(), write);
      if (write.text.key.empty()) write.text.key = one.request_delete_range().key();
      writes = writes || !one.has_request_range();
    }
  }
  if (transaction.compare_size() > 0) {
    write.text.detail = "if " + Printable(transaction.compare(0).key(), 20);
  }
  return writes;
}

}  // namespace

std::optional<WriteCall> DescribeEtcdWrite(std::string client, std::string_view method,
                                           std::string_view message) {
  WriteCall write{.text = {std::move(client), std::string(method)}};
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
  } else if (method == "LeaseGrant" || method == "LeaseRevoke" || method == "Resign") {
    write.role = WriteCall::Role::kAuxiliary;
  } else if (method != "Proclaim") {
    return std::nullopt;
  }
  return write;
}

faults::ReadCall DescribeEtcdRange(std::string client, const pb::RangeRequest& range) {
  const std::string to_the_end(1, '\0');
  faults::ReadCall read{
      .text = {std::move(client), "Range", range.key(),
               range.serializable() ? "(serializable)" : ""},
      .is_weak = range.serializable() && range.revision() == 0,
      .range = {range.key(), range.range_end() == to_the_end ? "" : range.range_end()}};
  if (range.range_end().empty()) read.range = faults::RangeOfKey(range.key());
  return read;
}

// A write that changes nothing may report the revision of an earlier one, so the index stays 0.
faults::WriteOutcome DescribeEtcdOutcome(std::uint64_t revision, bool succeeded) {
  if (revision == 0) return {.text = "error"};
  return {
      .text = (succeeded ? "ok" : "condition false") + (" at index " + std::to_string(revision)),
      .executed = true,
      .succeeded = succeeded};
}

std::string DescribeEtcdResult(std::uint64_t revision,
                               std::optional<std::string_view> first_value) {
  if (revision == 0) return "error";
  return (first_value ? "'" + Printable(*first_value, 20) + "'" : "absent") + " at index " +
         std::to_string(revision);
}

}  // namespace quorate::tools::app_test
