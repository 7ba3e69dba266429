// A new client's endpoints, the order of its first writes, and the message of their errors.
// Real time: an outage only varies the number of failed connections, and any number must pass.
#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <string>
#include <vector>

#include "tests/support/fake_node.h"
#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::first_calls_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

TEST(FirstCalls, WritesThatWaitForAConnectionKeepTheirOrder) {
  using testing::internal::Link;
  const testing::FakeNode node({}, testing::KeyValueScript(1));
  for (const auto outage : {0ms, 30ms, 100ms}) {
    testing::internal::Relay port(node.address(), [](Link& link) { link.PassThrough({}); });
    boost::asio::io_context loop;
    Client client(loop, {.endpoints = {port.address()}, .wait_for_nodes = true});
    std::vector<int> order;
    const auto put = [&](int i) {
      client.AsyncPut("key", "", {.timeout = kPatience - i * 1s}, [&order, i](const auto& reply) {
        EXPECT_TRUE(reply);
        order.push_back(i);
      });
    };
    for (int i = 0; i < 10; ++i) put(i);
    loop.run_for(outage);
    port.Open();
    for (int i = 10; i < 20; ++i) put(i);
    while (order.size() < 20) loop.run_one();
    EXPECT_TRUE(std::ranges::is_sorted(order)) << ::testing::PrintToString(order);
  }
}

TEST(FirstCalls, AnEndpointMayBeAList) {
  const testing::FakeNode node({}, testing::KeyValueScript(1));
  Client client({.endpoints = {testing::DeadAddress() + ",, " + node.address() + " ,"},
                 .timeout = kPatience});
  EXPECT_EQ(client.Members().size(), 2U);
  EXPECT_TRUE(client.Put("key", ""));
  EXPECT_FALSE(Client({.endpoints = {" , "}}).Put("key", ""));
}

TEST(FirstCalls, ValueThrowsTheErrorAsItsMessage) {
  const auto put = Client(Options()).Put("key", "");
  try {
    put.value();
    ADD_FAILURE();
  } catch (const std::bad_expected_access<Error>& thrown) {
    EXPECT_EQ(thrown.error().code, ErrorCode::kInvalid);
    EXPECT_EQ(static_cast<const std::exception&>(thrown).what(), ToString(put.error()));
  }
}

}  // namespace
}  // namespace quorate::patterns::first_calls_test
