// Increments, each of which answers the sum.
#include "jepsen/workload/keys.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

awaitable<void> AddOne(Worker& worker, std::string key) {
  Operation operation = worker.Begin("add", key);
  const Change add = Change::Increment(key, IncrementOf(key));
  operation["value"] = add.by;
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.Apply(add, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  operation["result"] = reply->number;
  worker.Succeed(std::move(operation), *reply);
}

class Counter : public Workload {
 public:
  explicit Counter(const std::string& prefix) : keys_(prefix + "n", 10, 200) {}

  awaitable<std::string> Prepare(Worker& worker) override {
    if (!worker.run().settings.reads_locally()) co_return std::string();
    co_return co_await AddGlobalPrefix(worker, "n");
  }

  awaitable<void> Next(Worker& worker) override {
    return ReadOrWrite(worker, keys_, Form::kNumber, AddOne);
  }

  awaitable<void> Conclude(Worker& worker) override {
    co_await ReadAll(worker, keys_.Recent(), Form::kNumber);
  }

 private:
  // Short-lived ones: few adds of unknown outcome each, which could hide a duplicate.
  Keys keys_;
};

}  // namespace

std::unique_ptr<Workload> MakeCounter(const std::string& prefix) {
  return std::make_unique<Counter>(prefix);
}

}  // namespace quorate::workload
