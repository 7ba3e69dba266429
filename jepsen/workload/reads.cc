// Reads that any node may answer, through the C++ library and the HTTP ports, and enough writes for
// a sick follower to fall behind. The checker `slow-reads` times them.
#include <string>

#include "jepsen/workload/registers.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

class Reads : public Workload {
 public:
  explicit Reads(const std::string& prefix) : keys_(prefix + "u", 10, 500) {}

  void Adapt(Habits& habits, const Settings& settings) const override {
    habits.pins_reads = false;
    habits.impatient_share = 0;
    if (settings.http_calls) habits.http_share = 0.4;
  }

  awaitable<std::string> Prepare(Worker& worker) override {
    if (!worker.run().settings.reads_locally()) co_return std::string();
    co_return co_await AddGlobalPrefix(worker, "u");
  }

  awaitable<void> Next(Worker& worker) override {
    if (worker.chance().Of(0.8)) {
      co_await worker.Read(keys_.ForRead(worker.chance()), Form::kText);
    } else {
      co_await Write(worker, keys_.ForWrite(worker.chance()), last_);
    }
  }

  awaitable<void> Conclude(Worker& worker) override {
    co_await ReadAll(worker, keys_.Recent(), Form::kText);
  }

 private:
  Keys keys_;
  LastWritten last_;
};

}  // namespace

std::unique_ptr<Workload> MakeReads(const std::string& prefix) {
  return std::make_unique<Reads>(prefix);
}

}  // namespace quorate::workload
