#include "jepsen/workload/registers.h"

#include <utility>

#include "jepsen/workload/padding.h"

namespace quorate::workload {
namespace {

// No value is written twice: it names its operation.
std::string NewValue(const Operation& operation) {
  return "v" + std::to_string(operation.at("op").get<std::uint64_t>());
}

}  // namespace

void LastWritten::Note(const std::string& key, Value value) {
  Value& kept = values_[key];
  if (value.revision > kept.revision) kept = std::move(value);
}

LastWritten::Value LastWritten::Of(const std::string& key) const {
  const auto found = values_.find(key);
  return found == values_.end() ? Value{} : found->second;
}

awaitable<void> Write(Worker& worker, std::string key, LastWritten& last, bool swaps) {
  Operation operation = worker.Begin("write", key);
  const std::string value = NewValue(operation);
  operation["value"] = value;
  WriteOptions options = co_await worker.ChooseWrite(operation);
  options.return_previous = swaps;
  const Change put = Change::Put(key, PadToSize(value, worker.run().settings.value_bytes));
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.Apply(put, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  if (swaps) {
    operation["f"] = "cas";
    operation["value"] = Operation::array({nullptr, value});
    if (reply->previous) operation["value"][0] = Unpadded(*reply->previous);
  }
  LastWritten::Value written{value, reply->revision, true};
  last.Note(key, std::move(written));
  worker.Succeed(std::move(operation), *reply);
}

awaitable<void> Delete(Worker& worker, std::string key, LastWritten& last) {
  Operation operation = worker.Begin("delete", key);
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  const Change change = Change::Delete(key);
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.Apply(change, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  LastWritten::Value written{{}, reply->revision, false};
  last.Note(key, std::move(written));
  worker.Succeed(std::move(operation), *reply);
}

awaitable<void> CompareAndSet(Worker& worker, std::string key, LastWritten& last) {
  if (worker.variety().Of(0.1)) co_return co_await Write(worker, key, last, /*swaps=*/true);
  Operation operation = worker.Begin("cas", key);
  LastWritten::Value old = last.Of(key);
  const bool by_revision = old.present && worker.chance().Of(0.5);
  if (!by_revision && worker.chance().Of(0.1)) old = {"never written", 0, true};
  const std::string value = NewValue(operation);
  operation["value"] = {old.present ? Operation(old.text) : Operation(nullptr), value};
  const std::uint64_t max_bytes = worker.run().settings.value_bytes;
  const std::string padded = PadToSize(value, max_bytes);
  const std::string old_padded = PadToSize(old.text, max_bytes);
  Expectation expect = Absent{};
  if (by_revision) {
    expect = AtRevision{old.revision};
  } else if (old.present) {
    expect = WithValue{old_padded};
  }
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.CompareAndSet(key, expect, padded, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  LastWritten::Value written{value, reply->revision, true};
  last.Note(key, std::move(written));
  worker.Succeed(std::move(operation), *reply);
}

awaitable<void> Update(Worker& worker, std::string key, LastWritten& last) {
  Operation operation = worker.Begin("cas", key);
  const std::string value = NewValue(operation);
  operation["value"] = Operation::array({nullptr, value});
  const UpdateFunction replace = [&](const std::optional<std::string>& current) {
    operation["value"][0] = current ? Operation(Unpadded(*current)) : Operation(nullptr);
    return PadToSize(value, worker.run().settings.value_bytes);
  };
  const WriteOptions chosen = co_await worker.ChooseWrite(operation);
  auto options = ForAllAttempts<UpdateOptions>(worker.run(), operation, chosen);
  if (worker.variety().Of(0.2)) options.ttl = std::chrono::milliseconds(0);
  if (worker.variety().Of(0.2)) options.lease = 0;
  const auto reply = co_await worker.client().AsyncUpdate(key, replace, options, use_awaitable);
  if (!reply && reply.error().code == ErrorCode::kCompareFailed) {
    co_return worker.Refuse(std::move(operation), "CONTENDED", reply.error().detail);
  }
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  LastWritten::Value written{value, reply->revision, true};
  last.Note(key, std::move(written));
  operation["revision"] = reply->revision;
  worker.Succeed(std::move(operation));
}

}  // namespace quorate::workload
