// The closed loop counts requests as `quorate bench` does: those that start during the measurement
// and succeed.
#include <algorithm>
#include <iostream>
#include <stdexcept>

#include "client/common/etcd_limits.h"
#include "tools/bench/load_order.h"
#include "tools/bench/peers/connection.h"
#include "tools/bench/peers/loads.h"
#include "tools/bench/peers/store.h"

namespace quorate::peers {
namespace {

using tools::KeyName;
using tools::Workload;

// By default, etcd accepts this many operations and 1.5 MiB in a transaction.
constexpr std::size_t kBatchRecords = kDefaultEtcdTxnOperations;
constexpr std::size_t kBatchBytes = std::size_t{1} << 20;

class ClosedLoop {
 public:
  explicit ClosedLoop(Plan plan) : plan_(std::move(plan)), workload_(plan_.workload) {
    for (std::size_t i = 0; i < plan_.connections; ++i) {
      const std::uint16_t port = plan_.ports[i % plan_.ports.size()];
      connections_.push_back(plan_.system == "redis"
                                 ? ConnectToRedis(loop_, port)
                                 : ConnectToEtcd(loop_, port, plan_.serializable_reads));
    }
  }

  void Run() {
    begin_ = Clock::now() + plan_.warm_up();
    end_ = begin_ + plan_.duration();
    active_clients_ = plan_.clients;
    for (std::size_t i = 0; i < plan_.clients; ++i) {
      Store& connection = *connections_[i % connections_.size()];
      plan_.seconds > 0 ? IssueNext(connection) : PreloadNext(connection);
    }
    for (const auto& connection : connections_) connection->Start();
    while (active_clients_ > 0) RunOne(loop_);
    Report();
  }

 private:
  void PreloadNext(Store& connection) {
    const std::size_t most =
        std::clamp<std::size_t>(kBatchBytes / (plan_.workload.value_bytes + 1), 1, kBatchRecords);
    Records records;
    for (; records.size() < most && preloaded_ < workload_.keys(); ++preloaded_) {
      const std::uint64_t key = tools::Shuffled(preloaded_, workload_.keys());
      records.emplace_back(workload_.Key(key), workload_.InitialValue(key));
    }
    if (records.empty()) {
      --active_clients_;
      return;
    }
    connection.PutAll(records, [this, &connection](Outcome outcome) {
      if (outcome != Outcome::kOk) throw std::runtime_error("the server rejected a batch of keys");
      PreloadNext(connection);
    });
  }

  void IssueNext(Store& connection) {
    const Clock::time_point start = Clock::now();
    if (start >= end_) {
      --active_clients_;
      return;
    }
    Issue(connection, workload_.Next(random_), [this, &connection, start](Outcome outcome) {
      if (outcome == Outcome::kOk) ++succeeded_;
      if (start >= begin_) Record(outcome, Clock::now() - start);
      IssueNext(connection);
    });
  }

  void Issue(Store& connection, const Workload::Operation& operation, Done done) {
    const std::uint64_t number = operation.key;
    const KeyName key = workload_.Key(number);
    switch (operation.kind) {
      case Workload::Kind::kGet:
        return connection.Get(key.view(), std::move(done));
      case Workload::Kind::kPut:
        return connection.Put(key.view(), workload_.Value(random_), std::move(done));
      case Workload::Kind::kIncrement:
        return connection.Increment(workload_.Counter(number).view(), std::move(done));
      case Workload::Kind::kTransaction:
        return connection.Transfer(workload_.Counter(number).view(),
                                   workload_.Counter(number + 1).view(), std::move(done));
      case Workload::Kind::kCompareAndSet:
        return connection.CompareAndSet(key.view(), workload_.InitialValue(number),
                                        std::move(done));
      case Workload::Kind::kScan:
        return connection.Scan(key.view(), KeyName(operation.end).view(), operation.end - number,
                               std::move(done));
      case Workload::Kind::kReadModifyWrite:
        return connection.Get(key.view(), [this, &connection, key, done](Outcome outcome) {
          if (outcome != Outcome::kOk) return done(outcome);
          connection.Put(key.view(), workload_.Value(random_), done);
        });
      case Workload::Kind::kAppend:
        throw std::runtime_error("appends are not supported");
    }
  }

  void Record(Outcome outcome, std::chrono::nanoseconds latency) {
    if (outcome == Outcome::kOk)
      return latencies_.Record(static_cast<std::uint64_t>(latency.count()));
    ++(outcome == Outcome::kNotFound ? not_found_ : errors_);
  }

  void Report() const {
    if (plan_.seconds == 0) {
      std::println(std::cout, "keys={}", preloaded_);
      return;
    }
    std::println(
        std::cout,
        "ops/s={:.1f} p50us={:.1f} p99us={:.1f} p999us={:.1f} errors={} not_found={} total={}",
        static_cast<double>(latencies_.count()) / plan_.seconds, Microseconds(latencies_, 0.5),
        Microseconds(latencies_, 0.99), Microseconds(latencies_, 0.999), errors_, not_found_,
        succeeded_);
  }

  const Plan plan_;
  const Workload workload_;
  tools::Random random_{plan_.workload.seed};
  boost::asio::io_context loop_{1};
  std::vector<std::unique_ptr<Store>> connections_;
  Clock::time_point begin_;
  Clock::time_point end_;
  std::size_t active_clients_ = 0;
  std::uint64_t preloaded_ = 0;
  tools::Histogram latencies_;
  std::size_t succeeded_ = 0;  // Including the warm-up.
  std::size_t errors_ = 0;
  std::size_t not_found_ = 0;
};

}  // namespace

void RunClosedLoop(const Plan& plan) {
  ClosedLoop(plan).Run();
}

}  // namespace quorate::peers
