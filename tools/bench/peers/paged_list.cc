// The first page of a list is linearizable, and the others are read at its revision. Like the calls
// of etcd's Go client, the pages use the connections in turn.
#include <deque>
#include <iostream>
#include <stdexcept>

#include "src/etcd_api/proto/etcd.pb.h"
#include "tools/bench/peers/grpc.h"
#include "tools/bench/peers/loads.h"

namespace quorate::peers {
namespace {

namespace pb = etcd_api::pb;

constexpr std::int64_t kPageRecords = 500;

class PagedLists {
 public:
  explicit PagedLists(const Plan& plan) : plan_(plan), workload_(plan.workload) {
    for (std::size_t i = 0; i < plan.connections; ++i) {
      connections_.emplace_back(loop_, plan.ports[i % plan.ports.size()]);
    }
  }

  // At least one list is measured, however long it takes.
  void Run() {
    begin_ = Clock::now() + plan_.warm_up();
    active_clients_ = plan_.clients;
    for (std::size_t i = 0; i < plan_.clients; ++i) StartList();
    while (active_clients_ > 0) RunOne(loop_);
    std::println(std::cout, "p50us={:.1f} p99us={:.1f} lists={} total={}",
                 Microseconds(latencies_, 0.5), Microseconds(latencies_, 0.99), latencies_.count(),
                 completed_);
  }

 private:
  struct List {
    Clock::time_point start;
    std::int64_t revision = 0;
    std::uint64_t records = 0;
  };

  void Call(std::string_view method, const google::protobuf::MessageLite& request,
            OnReply on_reply) {
    GrpcConnection& connection = connections_[calls_++ % connections_.size()];
    connection.Call(method, request, std::move(on_reply));
    connection.Flush();
  }

  // An untimed put changes the range, so that no server can reuse the pages of the previous list.
  void StartList() {
    pb::PutRequest put;
    put.set_key(std::string(workload_.Key(0).view()));
    put.set_value(std::string(workload_.InitialValue(0)));
    Call(kPutMethod, put, [this](Reply reply) {
      if (!reply) throw std::runtime_error("a put failed");
      RequestPage({.start = Clock::now()});
    });
  }

  void RequestPage(const List& list) {
    pb::RangeRequest request;
    request.set_key(list.records == 0 ? std::string(workload_.Key(0).view())
                                      : std::string(workload_.Key(list.records - 1).view()) + '\0');
    request.set_range_end(std::string(workload_.Key(workload_.keys()).view()));
    request.set_limit(kPageRecords);
    request.set_revision(list.revision);
    Call(kRangeMethod, request, [this, list](Reply reply) { OnPage(list, reply); });
  }

  void OnPage(List list, Reply reply) {
    if (!ParseInto(page_, reply)) throw std::runtime_error("the request for a page failed");
    if (list.revision == 0) list.revision = page_.header().revision();
    const auto expected = static_cast<std::int64_t>(workload_.keys() - list.records);
    if (page_.count() != expected || page_.more() != (expected > kPageRecords) ||
        page_.kvs_size() != std::min(expected, kPageRecords)) {
      throw std::runtime_error("a page has the wrong size or count. Were the keys preloaded?");
    }
    for (const pb::KeyValue& record : page_.kvs()) {
      const std::uint64_t number = list.records++;
      if (record.key() != workload_.Key(number).view() ||
          record.value() != workload_.InitialValue(number)) {
        throw std::runtime_error("a page has a wrong key or value");
      }
    }
    page_.more() ? RequestPage(list) : FinishList(list);
  }

  void FinishList(const List& list) {
    const Clock::time_point now = Clock::now();
    const std::chrono::nanoseconds latency = now - list.start;
    ++completed_;
    if (list.start >= begin_) latencies_.Record(static_cast<std::uint64_t>(latency.count()));
    if (now < begin_ + plan_.duration() || latencies_.count() == 0) return StartList();
    --active_clients_;
  }

  const Plan plan_;
  const tools::Workload workload_;
  boost::asio::io_context loop_{1};
  std::deque<GrpcConnection> connections_;
  pb::RangeResponse page_;  // Keeps its memory between pages.
  Clock::time_point begin_;
  std::size_t calls_ = 0;
  std::size_t active_clients_ = 0;
  std::size_t completed_ = 0;  // Including the warm-up.
  tools::Histogram latencies_;
};

}  // namespace

void RunPagedLists(const Plan& plan) {
  PagedLists(plan).Run();
}

}  // namespace quorate::peers
