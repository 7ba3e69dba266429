// Put N writes key N % WATCHERS, and its value begins with N. An event's latency counts from the
// scheduled time of its put, so a server gains nothing by delaying the writer. As in etcd's Go
// client, the watchers of one connection share a stream.
#include <boost/asio/steady_timer.hpp>
#include <deque>
#include <iostream>
#include <stdexcept>
#include <utility>

#include "client/common/parse.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "tools/bench/peers/grpc.h"
#include "tools/bench/peers/loads.h"

namespace quorate::peers {
namespace {

namespace pb = etcd_api::pb;

std::string WatchedKey(std::size_t number) {
  return std::string(tools::KeyName(number, "seen").view());
}

class Watchers {
 public:
  explicit Watchers(const Plan& plan)
      : plan_(plan),
        puts_(static_cast<std::size_t>((plan.duration() + plan.warm_up()) / interval_) + 1),
        writer_(loop_, plan.ports.front()),
        revisions_(plan.clients),
        received_(plan.watch_prefix ? puts_ * plan.clients : puts_) {}

  void Run() {
    for (std::size_t i = 0; i < plan_.connections; ++i) OpenStream(i);
    while (created_ < plan_.clients) RunOne(loop_);
    start_ = Clock::now();
    SendDuePuts();
    // OnEvent() rejects duplicates, so this total means that every watcher has all its events.
    while (events_ < received_.size() || acknowledged_ < puts_) RunOne(loop_);
    std::println(std::cout, "p50us={:.1f} p99us={:.1f} p999us={:.1f} puts={} total={}",
                 Microseconds(latencies_, 0.5), Microseconds(latencies_, 0.99),
                 Microseconds(latencies_, 0.999), puts_, events_);
  }

 private:
  // Watcher N has the watch ID N + 1, because 0 lets the server choose.
  void OpenStream(std::size_t first_watcher) {
    std::string requests;
    for (std::size_t i = first_watcher; i < plan_.clients; i += plan_.connections) {
      pb::WatchRequest request;
      pb::WatchCreateRequest& create = *request.mutable_create_request();
      create.set_watch_id(static_cast<std::int64_t>(i + 1));
      create.set_key(WatchedKey(plan_.watch_prefix ? 0 : i));
      if (plan_.watch_prefix) create.set_range_end(WatchedKey(plan_.clients));
      requests += Framed(request);
    }
    GrpcConnection& connection =
        connections_.emplace_back(loop_, plan_.ports[first_watcher % plan_.ports.size()]);
    connection.Stream(kWatchMethod, std::move(requests), [this](Reply reply) { OnMessage(reply); });
    connection.Flush();
  }

  Clock::time_point DueTime(std::size_t put) const {
    return start_ + interval_ * static_cast<Clock::rep>(put);
  }

  void SendDuePuts() {
    for (; sent_ < puts_ && DueTime(sent_) <= Clock::now(); ++sent_) {
      std::string value = std::to_string(sent_);
      value.resize(std::max(value.size(), plan_.workload.value_bytes), ' ');
      pb::PutRequest put;
      put.set_key(WatchedKey(sent_ % plan_.clients));
      put.set_value(std::move(value));
      writer_.Call(kPutMethod, put, [this](Reply reply) {
        if (!reply) throw std::runtime_error("a put failed");
        ++acknowledged_;
      });
    }
    writer_.Flush();
    if (sent_ == puts_) return;
    timer_.expires_at(DueTime(sent_));
    timer_.async_wait([this](const boost::system::error_code& /*error*/) { SendDuePuts(); });
  }

  void OnMessage(Reply reply) {
    if (!ParseInto(message_, reply) || message_.canceled()) {
      throw std::runtime_error("the server ended a watch");
    }
    if (message_.created()) ++created_;
    for (const pb::Event& event : message_.events()) {
      OnEvent(static_cast<std::size_t>(message_.watch_id() - 1), event.kv());
    }
  }

  void OnEvent(std::size_t number, const pb::KeyValue& record) {
    const std::string_view value = record.value();
    const std::size_t put =
        ParseNumber<std::size_t>(value.substr(0, value.find(' '))).value_or(sent_);
    if (number >= plan_.clients || put >= sent_ ||
        (!plan_.watch_prefix && put % plan_.clients != number)) {
      throw std::runtime_error("a watcher received an event that is not meant for it");
    }
    const std::size_t event = plan_.watch_prefix ? put * plan_.clients + number : put;
    if (received_[event] ||
        record.mod_revision() <= std::exchange(revisions_[number], record.mod_revision())) {
      throw std::runtime_error("a watcher received an event twice or out of order");
    }
    received_[event] = true;
    ++events_;
    if (DueTime(put) < start_ + plan_.warm_up()) return;
    const std::chrono::nanoseconds latency = Clock::now() - DueTime(put);
    latencies_.Record(static_cast<std::uint64_t>(latency.count()));
  }

  const Plan plan_;
  const Clock::duration interval_ =
      Clock::duration(std::chrono::seconds(1)) / static_cast<Clock::rep>(plan_.puts_per_second);
  const std::size_t puts_;
  boost::asio::io_context loop_{1};
  boost::asio::steady_timer timer_{loop_};
  GrpcConnection writer_;
  std::deque<GrpcConnection> connections_;
  std::vector<std::int64_t> revisions_;  // Of each watcher's last event.
  std::vector<bool> received_;           // For each expected event.
  pb::WatchResponse message_;            // Keeps its memory between messages.
  Clock::time_point start_;
  std::size_t created_ = 0;
  std::size_t sent_ = 0;
  std::size_t acknowledged_ = 0;
  std::size_t events_ = 0;  // Including the warm-up.
  tools::Histogram latencies_;
};

}  // namespace

void RunWatchers(const Plan& plan) {
  Watchers(plan).Run();
}

}  // namespace quorate::peers
