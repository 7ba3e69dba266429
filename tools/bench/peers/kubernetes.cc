// Updates objects as the Kubernetes API server does: a transaction compares the object's revision,
// and either writes it or reads it. An object has one update in flight, so each outcome is known in
// advance. With a fixed rate, latency counts from the scheduled time of the update.
//
// The background calls follow the clock at a fixed rate, and the number of updates at saturation.
// Either way, a slower server does not get more of them per update.
#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <cmath>
#include <iostream>

#include "tools/bench/peers/background_calls.h"
#include "tools/bench/peers/object_watches.h"

namespace quorate::peers {
namespace {

namespace pb = etcd_api::pb;

constexpr std::size_t kUpdatesPerConflict = 20;
constexpr std::size_t kObjectsPerLeasedObject = 10;
constexpr std::chrono::milliseconds kTickInterval{100};
constexpr std::size_t kUpdatesPerTick = 150;
constexpr std::size_t kUpdatesPerCycle = kUpdatesPerTick * BackgroundCalls::kTicksPerCycle;

class KubernetesLoad {
 public:
  explicit KubernetesLoad(const Plan& plan) : plan_(plan), objects_(plan.workload.keys) {}

  void Run() {
    ListAndWatch();
    if (plan_.puts_per_second > 0) {
      StartFixedRate();
    } else {
      for (std::size_t i = 0; i < plan_.clients; ++i) SendNextUpdate();
    }
    // The time includes the last event, so a server gains nothing by postponing its watches.
    while (scheduled_ || channel_.busy() || watches_.busy()) Step();
    const double seconds = Seconds(std::max(end_, Clock::now()) - measured_from_);
    while (background_.busy()) Step();
    Report(seconds);
  }

 private:
  void Step() {
    RunOne(loop_);
    Require(Clock::now() < end_ + std::chrono::seconds(30), "a reply or an event is missing");
  }

  void ListAndWatch() {
    const auto on_record = [this](std::size_t object, const pb::KeyValue& record) {
      idle_.push_back(object);
      revisions_.push_back(record.mod_revision());
      latest_ = std::max(latest_, record.mod_revision());
    };
    objects_.List(channel_, {.end = objects_.count(), .on_record = on_record});
    while (channel_.busy()) RunOne(loop_);
    watches_.Open(latest_);
    while (watches_.busy()) RunOne(loop_);
  }

  void StartFixedRate() {
    const Clock::time_point start = Clock::now();
    measured_from_ = start + plan_.warm_up();
    end_ = measured_from_ + plan_.duration();
    Tick(start);
    SendDueUpdates(start);
  }

  void Tick(Clock::time_point due) {
    if (due >= end_) return;
    tick_timer_.expires_at(due);
    tick_timer_.async_wait([this, due](const boost::system::error_code& /*error*/) {
      background_.Tick(watches_.DeliveredRevision(latest_));
      Tick(due + kTickInterval);
    });
  }

  // The first sixth of the updates is the warm-up.
  void SendNextUpdate() {
    const std::size_t total = kUpdatesPerCycle * static_cast<std::size_t>(std::ceil(plan_.seconds));
    if (updates_ == total) return;
    end_ = Clock::now();
    if (updates_ == total / 6) measured_from_ = end_;
    if (updates_ % kUpdatesPerTick == 0) background_.Tick(watches_.DeliveredRevision(latest_));
    Update(end_);
  }

  void SendDueUpdates(Clock::time_point due) {
    const auto interval =
        Clock::duration(std::chrono::seconds(1)) / static_cast<Clock::rep>(plan_.puts_per_second);
    for (; due < end_ && due <= Clock::now(); due += interval) Update(due);
    scheduled_ = due < end_;
    if (!scheduled_) return;
    update_timer_.expires_at(due);
    update_timer_.async_wait(
        [this, due](const boost::system::error_code& /*error*/) { SendDueUpdates(due); });
  }

  std::size_t TakeIdleObject() {
    Require(!idle_.empty(), "every object has an update in flight. Lower the load");
    std::swap(idle_[random_() % idle_.size()], idle_.back());
    const std::size_t object = idle_.back();
    idle_.pop_back();
    return object;
  }

  void Update(Clock::time_point due) {
    const std::size_t object = TakeIdleObject();
    const std::uint64_t stamp = ++updates_;
    const ObjectWrite write{.object = object,
                            .replaced_revision = revisions_[object],
                            .known_revision = latest_,
                            .due = due,
                            .measured = due >= measured_from_,
                            .conflicts = stamp % kUpdatesPerConflict == 0};
    if (!write.conflicts) watches_.Expect(stamp, write);
    channel_.Call<pb::TxnResponse>(kTxnMethod, Transaction(write, stamp),
                                   [this, write](const auto& reply) { OnUpdated(write, reply); });
  }

  pb::TxnRequest Transaction(const ObjectWrite& write, std::uint64_t stamp) const {
    pb::TxnRequest request;
    pb::PutRequest& put = *request.add_success()->mutable_request_put();
    put = objects_.Put(write.object, stamp);
    if (write.object % kObjectsPerLeasedObject == 0) put.set_lease(background_.lease());
    pb::Compare& compare = *request.add_compare();
    compare.set_target(pb::MOD);
    compare.set_key(put.key());
    compare.set_mod_revision(write.replaced_revision - (write.conflicts ? 1 : 0));
    request.add_failure()->mutable_request_range()->set_key(put.key());
    return request;
  }

  void OnUpdated(const ObjectWrite& write, const pb::TxnResponse& reply) {
    Require(reply.succeeded() != write.conflicts && reply.responses_size() == 1,
            "a transaction took the wrong branch");
    if (reply.succeeded()) {
      revisions_[write.object] = reply.header().revision();
      latest_ = std::max(latest_, reply.header().revision());
    } else {
      OnConflict(write, reply.responses(0).response_range());
    }
    if (write.measured) latencies_.Record(NanosecondsSince(write.due));
    idle_.push_back(write.object);
    if (plan_.puts_per_second == 0) SendNextUpdate();
  }

  void OnConflict(const ObjectWrite& write, const pb::RangeResponse& current) {
    Require(current.kvs_size() == 1 && current.kvs(0).mod_revision() == write.replaced_revision,
            "a conflict did not return the current object");
    objects_.Check(write.object, current.kvs(0));
    ++conflicts_;
  }

  void Report(double seconds) const {
    Require(latencies_.count() > 0, "no update started during the measurement");
    std::print(std::cout,
               "ops/s={:.1f} p50us={:.1f} p99us={:.1f} event_p50us={:.1f} event_p99us={:.1f} ",
               static_cast<double>(latencies_.count()) / seconds, Microseconds(latencies_, 0.5),
               Microseconds(latencies_, 0.99), Microseconds(watches_.latencies(), 0.5),
               Microseconds(watches_.latencies(), 0.99));
    std::println(std::cout, "total={} conflicts={} events={} {}", updates_, conflicts_,
                 watches_.events(), background_.Totals());
  }

  const Plan plan_;
  const Objects objects_;
  tools::Random random_{plan_.workload.seed};
  boost::asio::io_context loop_{1};
  boost::asio::steady_timer tick_timer_{loop_};
  boost::asio::steady_timer update_timer_{loop_};
  Channel channel_{loop_, plan_};
  ObjectWatches watches_{loop_, plan_, objects_};
  BackgroundCalls background_{loop_, plan_, objects_};
  std::vector<std::size_t> idle_;        // The objects without an update in flight.
  std::vector<std::int64_t> revisions_;  // Of each object.
  std::int64_t latest_ = 0;
  Clock::time_point measured_from_ = Clock::time_point::max();
  Clock::time_point end_;    // Of the schedule, or at saturation the start of the latest update.
  bool scheduled_ = false;   // The timer will send more updates.
  std::size_t updates_ = 0;  // Including the warm-up.
  std::size_t conflicts_ = 0;
  tools::Histogram latencies_;
};

}  // namespace

void RunKubernetes(const Plan& plan) {
  KubernetesLoad(plan).Run();
}

}  // namespace quorate::peers
