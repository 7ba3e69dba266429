#include "client/testing/relay/native_calls.h"

#include <tuple>
#include <utility>

#include "client/common/quantity.h"

namespace quorate::testing::internal {
namespace {

using Role = WriteCall::Role;
using wire::Command;

// `put` is a Put, a CompareAndSet or a RangePut.
template <typename Put>
void AddExpiry(const Put& put, bool is_conditional, WriteCall& write) {
  if (put.ttl_us() != 0) write.ttl_keys.push_back(put.key());
  const bool claims = put.attach() || put.lease() != 0 || (is_conditional && put.ttl_us() != 0);
  if (claims && !IsLockInternal(put.key())) write.claims.push_back(put.key());
  const bool queues =
      put.key().find("/waiter/") != std::string::npos && !put.key().ends_with("/last");
  if (claims && queues && IsLockInternal(put.key())) write.queue_key = put.key();
}

// `message` is a command or an operation of a transaction. The first write names the call.
template <typename Message>
void AddSingleWrite(const Message& message, bool is_conditional, WriteCall& write) {
  const auto name = [&write](const char* operation, const std::string& key, std::string detail) {
    if (!write.text.operation.empty()) return;
    write.text = {std::move(write.text.client), operation, key, std::move(detail)};
  };
  if (message.has_put()) {
    name("put", message.put().key(), "'" + Printable(message.put().value(), 20) + "'");
    AddExpiry(message.put(), is_conditional, write);
  } else if (message.has_delete_()) {
    name("del", message.delete_().key(), "");
  } else if (message.has_increment()) {
    name("incr", message.increment().key(), std::to_string(message.increment().by()));
  } else if (message.has_append()) {
    name("append", message.append().key(), "'" + Printable(message.append().value(), 20) + "'");
  } else if (message.has_touch()) {
    name("touch", message.touch().key(), "");
    write.ttl_keys.push_back(message.touch().key());
  }
}

void AddTransaction(const wire::Transaction& transaction, WriteCall& write) {
  const bool is_conditional = transaction.compare_size() > 0;
  for (const wire::Operation& one : transaction.then()) AddSingleWrite(one, is_conditional, write);
  const bool attaches = transaction.then_size() > 0 && transaction.then(0).put().attach();
  write.text.detail = is_conditional ? "if " + Printable(transaction.compare(0).key(), 20) : "";
  write.text.operation = attaches && is_conditional ? "lock" : "txn";
  if (attaches) write.text.detail.clear();
}

void AddRangeTransaction(const wire::RangeTransaction& transaction, WriteCall& write) {
  write.text.operation = "txn";
  for (const wire::RangeOperation& one : transaction.then()) {
    if (one.has_put()) AddExpiry(one.put(), transaction.compare_size() > 0, write);
    if (!write.text.key.empty()) continue;
    write.text.key = one.has_put() ? one.put().key() : one.delete_().range().first();
  }
  if (transaction.compare_size() == 0) return;
  write.text.detail = "if " + Printable(transaction.compare(0).range().first(), 20);
}

// The operations that name no key.
std::pair<const char*, Role> NameAndRoleOf(const Command& command) {
  if (command.has_keep_session() || command.has_keep_lease())
    return {"keep-alive", Role::kKeepAlive};
  if (command.has_open_session()) return {"open session", Role::kAuxiliary};
  if (command.has_close_session()) return {"close session", Role::kAuxiliary};
  if (command.has_grant_lease()) return {"grant lease", Role::kAuxiliary};
  if (command.has_revoke_lease()) return {"revoke lease", Role::kAuxiliary};
  return {"administer", Role::kAuxiliary};
}

std::string AtIndex(const wire::ReplyHeader& header) {
  return " at index " + std::to_string(header.certificate().applied_index());
}

}  // namespace

bool IsLockInternal(std::string_view key) {
  return key.find(std::string_view("\0lock", 5)) != std::string_view::npos;
}

WriteCall DescribeCommand(const Command& command, std::string client) {
  WriteCall write{
      .text = {.client = std::move(client), .operation = ""},
      .session = command.has_keep_session() ? command.keep_session().id() : command.session().id(),
      .lease = command.keep_lease().id()};
  AddSingleWrite(command, /*is_conditional=*/false, write);
  if (command.has_transaction()) AddTransaction(command.transaction(), write);
  if (command.has_range_transaction()) AddRangeTransaction(command.range_transaction(), write);
  if (command.has_delete_range()) {
    write.text = {write.text.client, "del from", command.delete_range().first()};
  }
  if (command.has_compare_and_set()) {
    const wire::CompareAndSet& set = command.compare_and_set();
    write.text = {write.text.client, "cas", set.key(), "'" + Printable(set.value(), 20) + "'"};
    AddExpiry(set, /*is_conditional=*/true, write);
  }
  if (write.text.operation.empty())
    std::tie(write.text.operation, write.role) = NameAndRoleOf(command);
  if (IsLockInternal(write.text.key)) write.role = Role::kAuxiliary;
  write.text.is_conditional =
      command.has_compare_and_set() || command.transaction().compare_size() > 0 ||
      command.range_transaction().compare_size() > 0 || !command.session().guard_key().empty();
  write.text.is_deduplicated = command.has_session() || command.has_idempotency();
  return write;
}

WriteOutcome DescribeWriteReply(const Command& command, const wire::ReplyHeader& header,
                                std::string_view body) {
  WriteOutcome outcome{.text = "", .executed = header.has_certificate()};
  if (header.has_error()) {
    outcome.text = wire::Code_Name(header.error().code());
    return outcome;
  }
  wire::WriteResult result;
  static_cast<void>(result.ParseFromArray(body.data(), static_cast<int>(body.size())));
  const bool compares = command.has_transaction() || command.has_range_transaction();
  outcome.succeeded = !compares || result.succeeded() || result.range_transaction().succeeded();
  outcome.text = (header.repeated() ? "repeated: " : "") +
                 std::string(outcome.succeeded ? "ok" : "condition false") + AtIndex(header);
  if (header.repeated()) return outcome;
  outcome.index = header.mod_index();
  outcome.opened_session_ttl =
      std::chrono::microseconds(command.opening().ttl_us() + command.open_session().ttl_us());
  return outcome;
}

void DescribeLevel(const wire::Freshness& level, bool all_are_weak, ReadCall& read) {
  const bool is_strong = level.has_max_age_us() && level.max_age_us() == 0;
  read.is_weak = !level.has_as_of() && !level.explain() && (!is_strong || all_are_weak);
  read.min_index = is_strong ? 0 : level.token().index();
  if (level.max_age_us() > 0) read.max_age = std::chrono::microseconds(level.max_age_us());
  if (is_strong) return;
  std::string words = read.max_age ? "bounded:" + FormatDuration(*read.max_age) : "eventual";
  if (read.min_index != 0) words += ", token " + std::to_string(read.min_index);
  if (level.has_as_of()) words = "as-of:" + std::to_string(level.as_of().index());
  read.text.detail = "(" + words + ")";
}

std::string DescribeReadReply(wire::FrameType type, const wire::ReplyHeader& header,
                              std::string_view body) {
  if (header.has_error()) return wire::Code_Name(header.error().code());
  if (type == wire::FrameType::kHistory || type == wire::FrameType::kLeases) return "ok";
  if (type == wire::FrameType::kGet)
    return (header.found() ? "'" + Printable(body, 20) + "'" : "absent") + AtIndex(header);
  wire::ScanPage page;
  static_cast<void>(page.ParseFromArray(body.data(), static_cast<int>(body.size())));
  return std::to_string(page.count()) + (page.count() == 1 ? " key" : " keys") + AtIndex(header);
}

}  // namespace quorate::testing::internal
