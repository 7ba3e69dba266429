#include "client/testing/relay/native_calls.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "client/common/quantity.h"
#include "client/testing/faults/notation.h"
#include "client/testing/relay/native_text.h"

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
  const auto name = [&write](const char* operation, const std::string& key) {
    if (!write.text.operation.empty()) return;
    write.text = {std::move(write.text.client), operation, key};
  };
  if (message.has_put()) {
    name("put", message.put().key());
    AddExpiry(message.put(), is_conditional, write);
  } else if (message.has_delete_()) {
    name("del", message.delete_().key());
  } else if (message.has_increment()) {
    name("incr", message.increment().key());
  } else if (message.has_append()) {
    name("append", message.append().key());
  } else if (message.has_touch()) {
    name("touch", message.touch().key());
    write.ttl_keys.push_back(message.touch().key());
  }
}

template <typename Message>
const char* NameOfTransaction(const Message& transaction) {
  const bool attaches = transaction.then_size() > 0 && transaction.then(0).put().attach();
  return attaches && transaction.compare_size() > 0 ? "lock" : "txn";
}

void AddTransaction(const wire::Transaction& transaction, WriteCall& write) {
  const bool is_conditional = transaction.compare_size() > 0;
  for (const wire::Operation& one : transaction.then()) AddSingleWrite(one, is_conditional, write);
  write.text.operation = NameOfTransaction(transaction);
}

void AddRangeTransaction(const wire::RangeTransaction& transaction, WriteCall& write) {
  write.text.operation = NameOfTransaction(transaction);
  for (const wire::RangeOperation& one : transaction.then()) {
    if (one.put().update() == wire::RangePut::TOUCH) {
      write.ttl_keys.push_back(one.put().key());
    } else if (one.has_put()) {
      AddExpiry(one.put(), transaction.compare_size() > 0, write);
    }
    if (!write.text.key.empty()) continue;
    write.text.key = one.has_put() ? one.put().key() : one.delete_().range().first();
  }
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
    write.text = {write.text.client, "cas", set.key()};
    AddExpiry(set, /*is_conditional=*/true, write);
  }
  if (write.text.operation.empty())
    std::tie(write.text.operation, write.role) = NameAndRoleOf(command);
  const bool only_checks_key =
      command.idempotency().commit_only() && command.range_transaction().then().empty();
  if (only_checks_key || IsLockInternal(write.text.key)) write.role = Role::kAuxiliary;
  write.text.is_library = only_checks_key || IsLockInternal(write.text.key) ||
                          write.role == Role::kKeepAlive || command.has_open_session() ||
                          command.has_close_session();
  ShowCommand(command, write.text);
  return write;
}

bool HasFormOfRelease(const Command& command) {
  const wire::RangeTransaction& release = command.range_transaction();
  if (command.has_session() || release.compare_size() != 1 || release.then().empty()) return false;
  const std::string& lock = release.compare(0).range().first();
  return release.compare(0).has_mod_index() &&
         std::ranges::all_of(release.then(), [&lock](const wire::RangeOperation& one) {
           const std::string& key = one.delete_().range().first();
           return one.has_delete_() && (key == lock || IsLockInternal(key));
         });
}

WriteOutcome DescribeWriteReply(const Command& command, const wire::ReplyHeader& header,
                                std::string_view body) {
  WriteOutcome outcome{.executed = header.has_certificate()};
  if (header.has_error()) {
    outcome.answer = AnswerOfError(header.error());
    return outcome;
  }
  const auto result = Decode<wire::WriteResult>(body);
  const bool compares = command.has_transaction() || command.has_range_transaction();
  outcome.succeeded = !compares || result.succeeded() || result.range_transaction().succeeded();
  outcome.answer = AnswerOfWrite(command, header, result, outcome.succeeded);
  if (header.repeated()) return outcome;
  outcome.index = header.mod_index();
  outcome.opened_session_ttl =
      std::chrono::microseconds(command.opening().ttl_us() + command.open_session().ttl_us());
  return outcome;
}

void DescribeLevel(const wire::Freshness& level, bool all_are_weak, ReadCall& read) {
  const bool is_strong = level.has_max_age_us() && level.max_age_us() == 0;
  read.is_weak = !level.has_as_of() && !level.explain() && (!is_strong || all_are_weak);
  read.accepts_unmet = level.on_unmet() == wire::SERVE_ANYWAY;
  read.is_of_the_past = level.has_as_of();
  read.min_index = is_strong ? 0 : level.token().index();
  if (level.max_age_us() > 0) read.max_age = std::chrono::microseconds(level.max_age_us());
  if (is_strong) return;
  std::string words = read.max_age ? "bounded:" + FormatDuration(*read.max_age) : "eventual";
  if (read.min_index != 0) words += ", token " + std::to_string(read.min_index);
  if (level.has_as_of()) words = "as-of:" + std::to_string(level.as_of().index());
  read.text.detail += ShowOptions({words, NumberText("lag", level.max_lag())});
}

CallText TextOfKeys(std::string client, std::string operation,
                    const std::vector<std::string>& keys) {
  CallText text{std::move(client), std::move(operation), keys.front()};
  text.detail = ShowAndAddEach(keys, text.facts.read);
  return text;
}

}  // namespace quorate::testing::internal
