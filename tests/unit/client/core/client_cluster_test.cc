// How a client chooses its cluster if the endpoints are ambiguous.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <future>
#include <string>
#include <thread>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_cluster_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::At;
using testing::DeadAddress;
using testing::FakeNode;
using testing::KeyValueScript;
using testing::MakeHint;

TEST(ClientCluster, EndpointsOfTwoClustersServeNobody) {
  const FakeNode one({.id = 1, .cluster_id = 7}, KeyValueScript(1));
  const FakeNode other({.id = 1, .cluster_id = 8}, KeyValueScript(1));
  for (int i = 0; i < 8; ++i) {  // either endpoint may be dialled first
    Client client(At({one.address(), DeadAddress(), other.address()}));
    const auto put = client.Put("k", "v");
    ASSERT_FALSE(put);
    EXPECT_EQ(put.error().code, ErrorCode::kWrongCluster) << put.error().detail;
    EXPECT_EQ(put.error().error_class, ErrorClass::kFinal);
    EXPECT_EQ(client.Get("k", {.level = kEventual}).error().code, ErrorCode::kWrongCluster);
  }
  EXPECT_EQ(one.requests() + other.requests(), 0);
}

TEST(ClientCluster, WhoSaysWhichIsMeantIsServedByThat) {
  const FakeNode one({.cluster_id = 7}, KeyValueScript(1));
  const FakeNode other({.cluster_id = 8}, KeyValueScript(2));
  for (int i = 0; i < 8; ++i) {
    Options options = At({one.address(), other.address()});
    if (i % 2 == 0) {
      options.cluster_id = 8;
    } else {
      options.is_cluster = [](std::uint64_t id) { return id == 8; };
    }
    Client client(options);
    const auto put = client.Put("k", "v");
    ASSERT_TRUE(put) << put.error().detail;
    EXPECT_EQ(put->certificate.node, 2u);
  }
  EXPECT_EQ(one.requests(), 0);
}

TEST(ClientCluster, EndpointsThatAGreetingNamesAreNotAwaited) {
  const FakeNode named({.id = 2, .answer_hello = false}, KeyValueScript(2));
  const FakeNode first({.id = 1, .members = {MakeHint(2, named.address())}}, KeyValueScript(1));
  for (int i = 0; i < 8; ++i) {  // either endpoint may be dialled first
    Client client(At({first.address(), named.address()}).DialTimeout(1h).Timeout(30s));
    const auto put = client.Put("k", "v");
    ASSERT_TRUE(put) << put.error().detail;
    EXPECT_EQ(put->certificate.node, 1U);
  }
}

TEST(ClientCluster, ANodeThatDoesNotKnowItsClusterYetIsGreetedUntilItDoes) {
  FakeNode node({.cluster_id = 0}, KeyValueScript(1));
  Client client(At({node.address()}));
  auto put = client.AsyncPut("k", "v", {.timeout = 30s}, boost::asio::use_future);
  while (node.hellos() < 2) std::this_thread::sleep_for(1ms);
  EXPECT_EQ(node.requests(), 0);
  node.SetCluster(7);
  const auto done = put.get();
  ASSERT_TRUE(done) << done.error().detail;
  EXPECT_EQ(done->token.cluster_id, 7u);
}

}  // namespace
}  // namespace quorate::client_cluster_test
