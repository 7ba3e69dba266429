// Registers under global prefixes. Most reads are strong-local, in each form that can be local,
// while an administrator keeps changing the prefixes and their wait.
#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/registers.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace global {
namespace {

using std::chrono::milliseconds;

constexpr std::array kPrefixes = {"g/a/", "g/b/"};
constexpr std::uint64_t kGroups = 5;  // of each prefix. A scan reads one group
constexpr std::uint64_t kKeysPerGroup = 3;

std::string AnyKey(Worker& worker) {
  Chance& chance = worker.chance();
  std::string key = worker.Key(kPrefixes.at(chance.Below(kPrefixes.size())));
  key += std::to_string(chance.Below(kGroups));
  return key + std::to_string(chance.Below(kKeysPerGroup));
}

template <typename Reply>
void RecordItem(Worker& worker, Operation operation, const Result<Reply>& reply) {
  if (!reply) return worker.Fail(std::move(operation), reply.error());
  const auto item =
      std::ranges::find(reply->items, operation.at("key").get<std::string>(), &Item::key);
  const bool found = item != reply->items.end();
  operation["result"] = found ? Operation(item->value) : Operation(nullptr);
  operation["revision"] = found ? item->revision : 0;
  worker.Succeed(std::move(operation), reply->certificate);
}

awaitable<void> ReadAmongOthers(Worker& worker, std::string key) {
  Operation operation = worker.Begin("read", key);
  const ReadOptions options = worker.ChooseRead(operation, kStrongLocal);
  if (worker.chance().Of(0.5)) {
    std::vector<std::string> keys(2, AnyKey(worker));
    keys.at(worker.chance().Below(keys.size())) = key;
    const auto reply = co_await worker.client().AsyncMultiGet(keys, options, use_awaitable);
    co_return RecordItem(worker, std::move(operation), reply);
  }
  const ScanOptions scan = ChooseScanOptions(worker.variety(), options, kKeysPerGroup + 1);
  const Range group = Range::Prefix(key.substr(0, key.size() - 1));
  const auto page = co_await worker.client().AsyncScan(group, scan, use_awaitable);
  RecordItem(worker, std::move(operation), page);
}

// The range has only this key.
awaitable<void> DeleteAsRange(Worker& worker, std::string key, LastWritten& last) {
  Operation operation = worker.Begin("delete", key);
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  const Range range = Range::Prefix(key);
  const auto reply = co_await worker.client().AsyncDeleteRange(range, 1, options, use_awaitable);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  LastWritten::Value deleted{{}, reply->write.revision, false};
  last.Note(key, std::move(deleted));
  worker.Succeed(std::move(operation), reply->write);
}

// The history shows both attempts as one operation.
awaitable<void> WriteTwice(Worker& worker, std::string key) {
  Operation operation = worker.Begin("write", key);
  const std::string value = "v" + std::to_string(operation.at("op").get<std::uint64_t>());
  operation["value"] = value;
  WriteOptions options;
  options.idempotency_key = worker.run().NewIdempotencyKey();
  auto best = co_await worker.client().AsyncPut(key, value, options, use_awaitable);
  if (best || FirstCallMayApply(best.error())) {
    auto repeated = co_await worker.client().AsyncPut(key, value, options, use_awaitable);
    if (repeated) best = std::move(repeated);
  }
  if (!best) co_return worker.Fail(std::move(operation), best.error());
  worker.Succeed(std::move(operation), *best);
}

// The first prefix is rarely removed, so that most reads can be local. Failures do not matter.
awaitable<void> ChangeSettings(Run& run) {
  constexpr std::array kWaitsMs = {100, 150, 250};
  Worker administrator(run, run.settings.clients);
  Chance& chance = administrator.chance();
  while (!run.stopping) {
    co_await Pause(run, milliseconds(chance.Below(600)));
    const std::size_t which = chance.Below(kPrefixes.size());
    GlobalChange change;
    (chance.Of(which == 0 ? 0.1 : 0.4) ? change.remove : change.add) = kPrefixes.at(which);
    if (chance.Of(0.5)) change.wait = milliseconds(kWaitsMs.at(chance.Below(kWaitsMs.size())));
    static_cast<void>(co_await administrator.client().AsyncChangeGlobal(change, use_awaitable));
  }
}

class Global : public Workload {
 public:
  awaitable<std::string> Prepare(Worker& worker) override {
    std::string error = co_await AddGlobalPrefix(worker, kPrefixes[0]);
    if (error.empty()) error = co_await AddGlobalPrefix(worker, kPrefixes[1]);
    co_return error;
  }

  void Start(Run& run) override {
    if (!run.settings.shares_cluster()) Spawn(run, ChangeSettings(run));
  }

  awaitable<void> Next(Worker& worker) override {
    Chance& chance = worker.chance();
    const double choice = chance.Uniform();
    // A stale read is most likely right after a write.
    std::string key = written_.empty() || chance.Of(0.6) ? AnyKey(worker) : written_;
    if (choice < 0.55) {
      co_await worker.Read(key, Form::kText, kStrongLocal);
    } else if (choice < 0.75) {
      co_await ReadAmongOthers(worker, key);
    } else if (choice < 0.9) {
      co_await worker.Read(key, Form::kText);
    } else {
      key = AnyKey(worker);
      co_await Change(worker, key);
      written_ = key;
      co_await worker.Read(key, Form::kText, kStrongLocal);
    }
  }

  awaitable<void> Conclude(Worker& worker) override {
    if (!written_.empty()) co_await worker.Read(written_, Form::kText, kStrong);
  }

 private:
  awaitable<void> Change(Worker& worker, std::string key) {
    const double choice = worker.chance().Uniform();
    if (choice < 0.45) return Write(worker, std::move(key), last_);
    if (choice < 0.6) return CompareAndSet(worker, std::move(key), last_);
    if (choice < 0.7) return WriteTwice(worker, std::move(key));
    if (choice < 0.8) return Delete(worker, std::move(key), last_);
    return DeleteAsRange(worker, std::move(key), last_);
  }

  LastWritten last_;
  std::string written_;  // the key of the write that ended last
};

}  // namespace
}  // namespace global

awaitable<std::string> AddGlobalPrefix(Worker& worker, std::string prefix) {
  if (worker.run().settings.shares_cluster()) co_return std::string();
  GlobalChange change;
  change.add = std::move(prefix);
  CallOptions options;
  options.timeout = std::chrono::seconds(20);
  const auto reply = co_await worker.client().AsyncChangeGlobal(change, options, use_awaitable);
  if (reply) co_return std::string();
  co_return "cannot add a global prefix: " + ToString(reply.error());
}

std::unique_ptr<Workload> MakeGlobal(const std::string& /*prefix*/) {
  return std::make_unique<global::Global>();
}

}  // namespace quorate::workload
