// Increments that the caller repeats with an idempotency key. The history shows each as one
// operation, so the checkers find any that counts twice.
#include "jepsen/workload/keys.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

class IdempotentCounter : public Workload {
 public:
  explicit IdempotentCounter(const std::string& prefix) : keys_(prefix + "i", 10, 200) {}

  awaitable<void> Next(Worker& worker) override {
    if (worker.chance().Of(0.5)) {
      co_await worker.Read(keys_.ForRead(worker.chance()), Form::kNumber);
    } else {
      co_await Add(worker, keys_.ForWrite(worker.chance()));
    }
  }

  awaitable<void> Conclude(Worker& worker) override {
    co_await ReadAll(worker, keys_.Recent(), Form::kNumber);
  }

 private:
  // It repeats some successful attempts too, as if their reply had been lost.
  static awaitable<void> Add(Worker& worker, std::string key) {
    constexpr int kAttempts = 3;
    Operation operation = worker.Begin("add", key);
    const std::int64_t by = IncrementOf(key);
    operation["value"] = by;
    WriteOptions options;
    options.timeout = worker.run().settings.timeout;
    options.idempotency_key = worker.run().NewIdempotencyKey();
    WriteOptions first = options;
    if (worker.variety().Of(worker.run().habits.impatient_share)) {
      operation["impatient"] = true;
      GiveUpEarly(worker.run().io, worker.variety(), options.timeout, first);
    }
    const Change add = Change::Increment(key, by);
    CallForms forms = worker.forms(operation);
    auto best = co_await forms.ApplyAlone(add, first);
    for (int attempt = 1; attempt < kAttempts; ++attempt) {
      if (best ? !worker.chance().Of(0.2) : !FirstCallMayApply(best.error())) break;
      // A rejected retry does not settle an earlier attempt.
      auto reply = co_await forms.ApplyAlone(add, options);
      if (reply) best = std::move(reply);
    }
    if (!best) co_return worker.Fail(std::move(operation), best.error());
    operation["result"] = best->number;
    worker.Succeed(std::move(operation), *best);
  }

  Keys keys_;
};

}  // namespace

std::unique_ptr<Workload> MakeIdempotentCounter(const std::string& prefix) {
  return std::make_unique<IdempotentCounter>(prefix);
}

}  // namespace quorate::workload
