// Clients compete for a few locks, and each releases its lock as soon as it holds it.
#include <iostream>
#include <string>
#include <vector>

#include "src/etcd_api/proto/etcd.pb.h"
#include "tools/bench/peers/channel.h"

namespace quorate::peers {
namespace {

namespace pb = etcd_api::pb;

constexpr std::string_view kLockMethod = "/v3lockpb.Lock/Lock";
constexpr std::string_view kUnlockMethod = "/v3lockpb.Lock/Unlock";

class LockLoad {
 public:
  explicit LockLoad(const Plan& plan) : plan_(plan), channel_(loop_, plan) {}

  void Run() {
    GrantLeases();
    begin_ = Clock::now() + plan_.warm_up();
    end_ = begin_ + plan_.duration();
    for (std::size_t client = 0; client < plan_.clients; ++client) Lock(client);
    while (channel_.busy()) RunOne(loop_);
    std::println(std::cout, "ops/s={:.1f} p50us={:.1f} p99us={:.1f} total={}",
                 static_cast<double>(latencies_.count()) / plan_.seconds,
                 Microseconds(latencies_, 0.5), Microseconds(latencies_, 0.99), total_);
  }

 private:
  void GrantLeases() {
    pb::LeaseGrantRequest request;
    request.set_ttl(kLeaseSeconds);
    for (std::size_t i = 0; i < plan_.clients; ++i) {
      channel_.Call<pb::LeaseGrantResponse>(
          kLeaseGrantMethod, request, [this](const auto& reply) { leases_.push_back(reply.id()); });
    }
    while (channel_.busy()) RunOne(loop_);
  }

  void Lock(std::size_t client) {
    const Clock::time_point start = Clock::now();
    if (start >= end_) return;
    pb::LockRequest request;
    request.set_name("lock" + std::to_string(client % plan_.workload.keys));
    request.set_lease(leases_[client]);
    channel_.Call<pb::LockResponse>(kLockMethod, request, [this, client, start](const auto& reply) {
      Require(!reply.key().empty(), "a lock has no key");
      ++total_;
      if (Clock::now() >= begin_ && Clock::now() < end_) latencies_.Record(NanosecondsSince(start));
      Unlock(client, reply.key());
    });
  }

  void Unlock(std::size_t client, const std::string& key) {
    pb::UnlockRequest request;
    request.set_key(key);
    channel_.Call<pb::UnlockResponse>(kUnlockMethod, request,
                                      [this, client](const auto& /*reply*/) { Lock(client); });
  }

  const Plan plan_;
  boost::asio::io_context loop_{1};
  Channel channel_;
  std::vector<std::int64_t> leases_;  // Of each client.
  Clock::time_point begin_;
  Clock::time_point end_;
  std::size_t total_ = 0;  // Including the warm-up.
  tools::Histogram latencies_;
};

}  // namespace

void RunLocks(const Plan& plan) {
  LockLoad(plan).Run();
}

}  // namespace quorate::peers
