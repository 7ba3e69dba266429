// The TTL workload: each key is written once with a TTL, and is read until long after it expires.
#include <deque>

#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

using std::chrono::milliseconds;

struct ExpiryMix {
  double writes = 0.2;
  std::uint64_t ttl_range_ms = 3'000;
  std::size_t tracked_keys = 1'000;
};
// A stale local read shows only if a key is read twice right after it has expired.
constexpr ExpiryMix kAroundExpiry{.writes = 0.03, .ttl_range_ms = 50, .tracked_keys = 2};

class Expiry : public Workload {
 public:
  // Keys that can expire must never be read locally. Those that have expired may be.
  awaitable<std::string> Prepare(Worker& worker) override {
    if (!worker.run().settings.reads_locally()) co_return std::string();
    mix_ = kAroundExpiry;
    co_return co_await AddGlobalPrefix(worker, "e");
  }

  awaitable<void> Next(Worker& worker) override {
    if (keys_.empty() || worker.chance().Of(mix_.writes)) {
      co_await Write(worker, worker.Key("e") + std::to_string(next_++));
    } else {
      co_await worker.Read(keys_[worker.chance().Below(keys_.size())], Form::kText);
    }
  }

  awaitable<void> Conclude(Worker& worker) override {
    co_await ReadAll(worker, {keys_.begin(), keys_.end()}, Form::kText);
  }

 private:
  awaitable<void> Write(Worker& worker, std::string key) {
    Operation operation = worker.Begin("write", key);
    const milliseconds ttl(50 + worker.chance().Below(mix_.ttl_range_ms));
    operation["value"] = key;
    operation["ttl_us"] = std::chrono::microseconds(ttl).count();
    const WriteOptions options = co_await worker.ChooseWrite(operation);
    const Change put = Change::Put(key, key).Ttl(ttl);
    CallForms forms = worker.forms(operation);
    const auto reply = co_await forms.Apply(put, options);
    if (!reply) co_return worker.Fail(std::move(operation), reply.error());
    worker.Succeed(std::move(operation), *reply);
    keys_.push_back(std::move(key));
    if (keys_.size() > mix_.tracked_keys) keys_.pop_front();
  }

  ExpiryMix mix_;
  std::deque<std::string> keys_;
  std::uint64_t next_ = 0;
};

}  // namespace

std::unique_ptr<Workload> MakeExpiry(const std::string& /*prefix*/) {
  return std::make_unique<Expiry>();
}

}  // namespace quorate::workload
