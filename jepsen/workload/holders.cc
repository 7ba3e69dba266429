#include "jepsen/workload/holders.h"

#include <memory>
#include <optional>
#include <utility>

namespace quorate::workload {
namespace {

std::string GuardedKey(const Worker& worker, const Hold& hold) {
  return worker.Key("guarded/" + hold.key);
}

// The token and the index of the write before this one.
Operation PreviousWrite(const std::string& value, std::uint64_t revision) {
  return Operation::array({std::stoull(value), revision});
}

awaitable<void> PutInSession(Worker& worker, Hold hold, Operation operation) {
  WriteOptions options;
  if (worker.run().settings.bug != Bug::kUnguardedWrites) options.session = hold.session;
  options.return_previous = worker.chance().Of(0.7);
  const auto reply = co_await worker.client().AsyncPut(
      GuardedKey(worker, hold), std::to_string(hold.token), options, use_awaitable);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  if (const std::optional<std::string>& previous = reply->previous) {
    operation["result"] = PreviousWrite(*previous, reply->previous_revision);
  }
  worker.Succeed(std::move(operation), *reply);
}

awaitable<void> PutIfHeld(Worker& worker, Hold hold, Operation operation) {
  Transaction transaction;
  transaction.When(hold.held).Then(
      Change::Put(GuardedKey(worker, hold), std::to_string(hold.token)));
  const auto reply = co_await worker.client().AsyncExecute(transaction, use_awaitable);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  if (!reply->succeeded) {
    co_return worker.Refuse(std::move(operation), "FENCED", "the hold has ended");
  }
  worker.Succeed(std::move(operation), reply->write);
}

}  // namespace

void RecordDeadline(Operation& operation) {
  operation["deadline"] =
      operation.at("invoked").get<std::int64_t>() + std::chrono::microseconds(kQueueWait).count();
}

std::function<void(const LockHolder&)> RecordQueueing(Worker& worker, Operation& operation) {
  RecordDeadline(operation);
  const auto failed = std::make_shared<bool>(false);
  worker.ObserveCalls([failed, &operation](const CallEvent& call) {
    if (call.operation == "open_session") {
      operation.erase("queued");
      operation["sessions"] = operation.value("sessions", 0) + 1;
    }
    if (call.error != nullptr && call.operation != "watch") *failed = true;
  });
  return [failed, &worker, &operation](const LockHolder& /*holder*/) {
    if (!*failed && !operation.contains("queued"))
      operation["queued"] = worker.run().recorder.Now();
  };
}

void RecordToken(Worker& worker, Operation operation, std::uint64_t token) {
  operation["result"] = token;
  operation["revision"] = token;
  worker.Succeed(std::move(operation));
}

awaitable<void> WriteAsHolder(Worker& worker, Hold hold) {
  Operation operation = worker.Begin("write", hold.key);
  operation["value"] = hold.token;
  if (hold.session && worker.chance().Of(0.8)) {
    co_await PutInSession(worker, hold, std::move(operation));
  } else {
    co_await PutIfHeld(worker, hold, std::move(operation));
  }
}

awaitable<void> WorkAsHolder(Worker& worker, Hold hold) {
  if (worker.chance().Of(0.05)) co_await DeleteHoldersKey(worker, hold.key);
  for (std::uint64_t writes = 1 + worker.chance().Below(2); writes > 0; --writes) {
    co_await WriteAsHolder(worker, hold);
  }
}

awaitable<void> DeleteHoldersKey(Worker& worker, std::string key) {
  Operation operation = worker.Begin("delete", key);
  const auto reply = co_await worker.client().AsyncDelete(key, use_awaitable);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  operation["result"] = reply->found == Found::kYes ? 1 : 0;
  worker.Succeed(std::move(operation), *reply);
}

awaitable<void> Stall(Worker& worker) {
  co_await worker.Forget();
  const std::chrono::milliseconds longer(500 + worker.chance().Below(2000));
  co_await worker.Sleep(kShortestTtl + longer);
}

awaitable<bool> ConfirmHold(Worker& worker, Hold hold, Change last, Operation release) {
  Transaction transaction;
  transaction.When(hold.held).Then(std::move(last));
  const auto reply = co_await worker.client().AsyncExecute(transaction, use_awaitable);
  if (!reply) {
    worker.Fail(std::move(release), reply.error());
  } else if (!reply->succeeded) {
    worker.Refuse(std::move(release), "NOT_HELD", "the hold has ended");
  }
  co_return reply && reply->succeeded;
}

}  // namespace quorate::workload
