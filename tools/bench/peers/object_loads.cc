// Loads, lists, reads or overwrites the objects, and reports the bytes of values and the time.
#include <iostream>

#include "tools/bench/load_order.h"
#include "tools/bench/peers/objects.h"

namespace quorate::peers {
namespace {

namespace pb = etcd_api::pb;

constexpr int kObjectsPerBatch = 32;

class ObjectLoad {
 public:
  explicit ObjectLoad(const Plan& plan)
      : plan_(plan), objects_(plan.workload.keys), channel_(loop_, plan) {}

  void Run() {
    for (std::size_t i = 0; i < plan_.clients; ++i) StartClient();
    while (channel_.busy()) RunOne(loop_);
    std::println(std::cout, "seconds={:.6f} bytes={} total={}", Seconds(Clock::now() - start_),
                 bytes_, total_);
  }

 private:
  void StartClient() {
    if (plan_.seconds == 0) return LoadNext();
    if (plan_.workload.name == "object-get") return GetNext();
    if (plan_.workload.name == "object-put") return PutNext();
    objects_.List(channel_,
                  {.end = objects_.count(),
                   .on_record = [this](std::size_t /*object*/, const pb::KeyValue& record) {
                     Count(record.value());
                   }});
  }

  void LoadNext() {
    pb::TxnRequest batch;
    while (batch.success_size() < kObjectsPerBatch && total_ < objects_.count()) {
      pb::PutRequest& put = *batch.add_success()->mutable_request_put();
      put = objects_.Put(tools::Shuffled(total_, objects_.count()), 0);
      Count(put.value());
    }
    if (batch.success().empty()) return;
    channel_.Call<pb::TxnResponse>(kTxnMethod, batch,
                                   [this](const auto& /*reply*/) { LoadNext(); });
  }

  void GetNext() {
    if (Clock::now() >= start_ + plan_.duration()) return;
    const std::size_t object = random_() % objects_.count();
    pb::RangeRequest get;
    get.set_key(objects_.Key(object));
    channel_.Call<pb::RangeResponse>(kRangeMethod, get, [this, object](const auto& reply) {
      Require(reply.kvs_size() == 1, "an object is missing");
      objects_.Check(object, reply.kvs(0));
      Count(reply.kvs(0).value());
      GetNext();
    });
  }

  void PutNext() {
    if (Clock::now() >= start_ + plan_.duration()) return;
    const pb::PutRequest put = objects_.Put(random_() % objects_.count(), total_ + 1);
    Count(put.value());
    channel_.Call<pb::PutResponse>(kPutMethod, put, [this](const auto& /*reply*/) { PutNext(); });
  }

  void Count(std::string_view value) {
    ++total_;
    bytes_ += value.size();
    if (Clock::now() < reported_ + std::chrono::seconds(10)) return;
    reported_ = Clock::now();
    std::println(std::cerr, "  {} MB after {:.0f} s", bytes_ / 1'000'000,
                 Seconds(reported_ - start_));
  }

  const Plan plan_;
  const Objects objects_;
  // With a fixed seed, a load would find the objects of the previous one in the caches.
  tools::Random random_{std::random_device{}()};
  boost::asio::io_context loop_{1};
  Channel channel_;
  const Clock::time_point start_ = Clock::now();
  Clock::time_point reported_ = start_;
  std::size_t total_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace

void RunObjectLoad(const Plan& plan) {
  ObjectLoad(plan).Run();
}

}  // namespace quorate::peers
