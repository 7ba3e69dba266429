// Calls that a std::stop_token cancels, and the token of a Cancellation.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <future>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::cancel_by_token_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using boost::asio::use_future;

template <typename T>
std::string CodeOf(const Result<T>& result) {
  return result ? "OK" : std::string(ToString(result.error().code));
}

// One call for each struct of options that has a cancellation.
constexpr std::string_view kCalls[] = {"Get",    "Put",      "ScanAll",     "OpenSession", "Watch",
                                       "Update", "Transact", "AcquireLock", "Campaign"};

std::string RunCall(std::string_view name, Client& client, const std::stop_token& stop) {
  if (name == "Get") return CodeOf(client.Get("k", {.cancellation = stop}));
  if (name == "Put") return CodeOf(client.Put("k", "v", WriteOptions().Cancellation(stop)));
  if (name == "ScanAll") return CodeOf(client.ScanAll({}, {.cancellation = stop}));
  if (name == "OpenSession") return CodeOf(client.OpenSession({}, {.cancellation = stop}));
  if (name == "Watch") {
    const auto each = [](const ChangePage& /*page*/) { return true; };
    return CodeOf(client.Watch({}, each, {.cancellation = stop}));
  }
  if (name == "Update") {
    const auto write = [](const auto& /*old*/) { return "v"; };
    return CodeOf(client.Update("k", write, {.timeout = 10min, .cancellation = stop}));
  }
  if (name == "Transact") {
    const auto read = [](Txn& txn) { static_cast<void>(txn.Get("k")); };
    return CodeOf(client.Transact(read, {.timeout = 10min, .cancellation = stop}));
  }
  if (name == "AcquireLock") {
    return CodeOf(client.AcquireLock("k", {.wait = kWaitForever, .cancellation = stop}));
  }
  return CodeOf(client.Campaign("k", "v", {.cancellation = stop}));
}

// The node answers nothing.
class CancelByToken : public ::testing::Test {
 protected:
  Options Patient() const { return testing::At({node.address()}).Timeout(10min); }
  static void AwaitRequests(const testing::FakeNode& asked, int count) {
    while (asked.requests() < count) std::this_thread::sleep_for(1ms);
  }

  testing::FakeNode node{{}, testing::Silence};
  Client client{Patient()};
  std::stop_source source;
};

TEST_F(CancelByToken, AStoppedTokenEndsEachCallBeforeItIsSent) {
  source.request_stop();
  for (const std::string_view name : kCalls) {
    EXPECT_EQ(RunCall(name, client, source.get_token()), "CANCELLED") << name;
  }
  const auto put = client.Put("k", "v", {.cancellation = source.get_token()});
  EXPECT_EQ(put.error().error_class, ErrorClass::kFinal);
  EXPECT_EQ(node.requests(), 0);
}

TEST_F(CancelByToken, DestroyingAJthreadEndsItsBlockingCall) {
  for (const std::string_view name : kCalls) {
    const testing::FakeNode own_node({}, testing::Silence);
    Client own(testing::At({own_node.address()}).Timeout(10min));
    std::string code;
    {
      const std::jthread caller(
          [&](const std::stop_token& stop) { code = RunCall(name, own, stop); });
      AwaitRequests(own_node, 1);
    }
    EXPECT_EQ(code, "CANCELLED") << name;
  }
}

TEST_F(CancelByToken, AWriteThatWasSentHasAnUnknownOutcome) {
  auto put = client.AsyncPut("k", "v", {.cancellation = source.get_token()}, use_future);
  AwaitRequests(node, 1);
  source.request_stop();
  const Result<WriteReply> result = put.get();
  ASSERT_EQ(CodeOf(result), "CANCELLED");
  EXPECT_TRUE(result.error().maybe_applied());
}

TEST_F(CancelByToken, OneTokenEndsTheCallsOfSeveralClientsAndNoOthers) {
  constexpr int kGets = 50;
  Client second(Patient());
  std::vector<std::future<Result<GetReply>>> gets(kGets);
  for (int i = 0; i < kGets; ++i) {
    Client& caller = i % 2 == 0 ? client : second;
    gets[i] = caller.AsyncGet("k", {.cancellation = source.get_token()}, use_future);
  }
  const std::stop_source other_source;
  auto other = client.AsyncGet("k", {.cancellation = other_source.get_token()}, use_future);
  AwaitRequests(node, kGets + 1);
  source.request_stop();
  for (auto& get : gets) EXPECT_EQ(CodeOf(get.get()), "CANCELLED");
  client.Close();
  EXPECT_EQ(CodeOf(other.get()), "CLOSED");
}

TEST_F(CancelByToken, AStopMayRaceWithTheStartOfCallsAndTheEndOfTheirClient) {
  for (int round = 0; round < 30; ++round) {
    std::stop_source racing;
    std::optional<Client> own(std::in_place, Patient());
    const std::jthread stopper([&] { racing.request_stop(); });
    auto get = own->AsyncGet("k", {.cancellation = racing.get_token()}, use_future);
    const bool closes = round % 2 == 0;
    if (closes) own.reset();
    const std::string code = CodeOf(get.get());
    EXPECT_TRUE(code == "CANCELLED" || (closes && code == "CLOSED")) << code;
  }
}

TEST_F(CancelByToken, AStopAfterTheCallChangesNothing) {
  node.SetScript(testing::KeyValueScript(1));
  EXPECT_TRUE(client.Put("k", "v", {.cancellation = source.get_token()}));
  EXPECT_TRUE(Client(Patient()).Get("k", {.cancellation = source.get_token()}));
  source.request_stop();
  EXPECT_TRUE(client.Get("k", {.cancellation = std::stop_token()}));
}

TEST(TokenOfCancellation, IsStoppedByCancel) {
  const Cancellation cancellation = Cancellation::Make();
  const std::stop_token token = cancellation.stop_token();
  int stops = 0;
  const std::stop_callback count(token, [&] { ++stops; });
  EXPECT_FALSE(token.stop_requested());
  cancellation.Cancel();
  cancellation.Cancel();
  EXPECT_EQ(stops, 1);
  EXPECT_TRUE(cancellation.stop_token().stop_requested());
}

TEST(TokenOfCancellation, FollowsTheTokenThatItWasMadeFrom) {
  std::stop_source source;
  const Cancellation early = source.get_token();
  const std::stop_token token = early.stop_token();
  source.request_stop();
  EXPECT_TRUE(token.stop_requested());
  EXPECT_TRUE(Cancellation(source.get_token()).stop_token().stop_requested());
}

TEST(TokenOfCancellation, CancelLeavesThatTokenAlone) {
  const std::stop_source source;
  const Cancellation cancellation = source.get_token();
  cancellation.Cancel();
  EXPECT_TRUE(cancellation.stop_token().stop_requested());
  EXPECT_FALSE(source.stop_requested());
}

TEST(TokenOfCancellation, AStopCallbackMayDestroyTheCancellation) {
  for (const bool by_source : {false, true}) {
    std::stop_source source;
    Cancellation cancellation = source.get_token();
    const std::stop_callback destroy(cancellation.stop_token(), [&] { cancellation = {}; });
    by_source ? static_cast<void>(source.request_stop()) : cancellation.Cancel();
    EXPECT_FALSE(cancellation);
  }
}

TEST(TokenOfCancellation, AnEmptyOneCanNeverBeStopped) {
  EXPECT_FALSE(Cancellation().stop_token().stop_possible());
  EXPECT_FALSE(Cancellation(std::stop_token()));
}

}  // namespace
}  // namespace quorate::cancel_by_token_test
