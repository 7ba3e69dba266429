#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>

#include "src/etcd_api/api.h"
#include "src/etcd_api/rpc/exchange.h"
#include "tests/support/fake_node.h"
#include "tests/unit/etcd/fake_call.h"

namespace quorate::etcd_api::call_admission_test {

constexpr const char* kRange = "/etcdserverpb.KV/Range";

// The node's client port is closed, as it is before the node has started.
class CallAdmission : public ::testing::Test {
 protected:
  Status Run(const std::shared_ptr<FakeCall>& call) {
    api_.Start(call);
    while (!call->ended()) loop_.run_one();
    return call->status.value_or(Status{});
  }
  Status Run(const std::string& method) { return Run(std::make_shared<FakeCall>(method)); }

  std::uint64_t Ended(std::string_view method, Code code) {
    return counters_.methods.at(method).ended[static_cast<std::size_t>(code)];
  }

  CallCounters counters_;
  boost::asio::io_context loop_;
  Node node_{
      .loop = loop_,
      .id = 1,
      .term = [] { return 1; },
      .client_options = MemberOptions(quorate::Options{.endpoints = {testing::DeadAddress()}}),
      .pools = {std::make_shared<memory::Pool>(64 << 20), std::make_shared<memory::Pool>(1 << 20)}};
  EtcdApi api_{node_, {}, 4, counters_};
};

TEST_F(CallAdmission, AStartingNodeIsUnavailable) {
  EXPECT_EQ(Run(kRange).code, Code::kUnavailable);
  EXPECT_EQ(Ended("etcdserverpb.KV/Range", Code::kUnavailable), 1);
}

TEST_F(CallAdmission, CountsACallThatIsCancelledWhileItWaits) {
  const auto call = std::make_shared<FakeCall>(kRange);
  api_.Start(call);
  call->Cancel();
  Run(kRange);
  EXPECT_EQ(Ended("etcdserverpb.KV/Range", Code::kCancelled), 1);
}

TEST_F(CallAdmission, NativeCallsEndBeforeTheDeadlineOfTheCall) {
  const auto call = std::make_shared<FakeCall>(kRange);
  call->expires = Call::Clock::now() + std::chrono::seconds(5);
  const Exchange exchange{.node = node_, .call = call, .user = {}, .keys = {}, .request_id = {}};
  EXPECT_LE(exchange.Timeout(), std::chrono::milliseconds(4'750));
}

TEST_F(CallAdmission, RejectsRemoteCallers) {
  const auto call = std::make_shared<FakeCall>(kRange);
  call->http.remote_address = boost::asio::ip::make_address("192.0.2.1");
  EXPECT_EQ(Run(call).code, Code::kPermissionDenied);
  call->http.target = "/version";
  EXPECT_FALSE(api_.ValidateCaller(call->http));
}

TEST_F(CallAdmission, ChecksTheHostAndOriginOnlyOfJsonRequests) {
  const auto call = std::make_shared<FakeCall>(kRange);
  call->AddMetadata("Host", "etcd-endpoints");
  EXPECT_EQ(Run(call).code, Code::kUnavailable);
  call->http.target = "/health";
  EXPECT_TRUE(api_.ValidateCaller(call->http));
  call->http.target = "/v3/kv/range";
  EXPECT_FALSE(api_.ValidateCaller(call->http));
  call->http.headers = {{"Host", "localhost:2379"}};
  EXPECT_TRUE(api_.ValidateCaller(call->http));
  call->AddMetadata("Origin", "http://example.com");
  EXPECT_FALSE(api_.ValidateCaller(call->http));
}

TEST_F(CallAdmission, RejectsAMalformedReadLevel) {
  const auto call = std::make_shared<FakeCall>(kRange);
  call->AddMetadata("quorate-read", "fresh");
  call->AddMetadata("x-request-id", "mine");
  EXPECT_EQ(Run(call).code, Code::kInvalidArgument);
  EXPECT_EQ(call->headers["x-request-id"], "mine");
}

TEST_F(CallAdmission, UnservedMethodsNameACommandAndShareOneCounter) {
  const std::size_t labels = counters_.methods.size();
  EXPECT_EQ(Run("/etcdserverpb.Cluster/MemberAdd").message,
            "quorate: MemberAdd is not implemented. Use `quorate member add`");
  EXPECT_EQ(Run("/etcdserverpb.Maintenance/Downgrade").code, Code::kUnimplemented);
  EXPECT_EQ(Run("").code, Code::kUnimplemented);
  EXPECT_EQ(counters_.methods.size(), labels);
  EXPECT_EQ(Ended("other", Code::kUnimplemented), 3);
}

TEST(MethodCounters, BucketsIncludeTheirUpperBound) {
  MethodCounters counters;
  for (const int micros : {0, 50, 51, 100, 2'000'000'000}) {
    counters.CountLatency(std::chrono::microseconds(micros));
  }
  EXPECT_EQ(counters.latency_buckets[0], 2);
  EXPECT_EQ(counters.latency_buckets[1], 2);
  EXPECT_EQ(counters.latency_buckets.back(), 1);
}

}  // namespace quorate::etcd_api::call_admission_test
