// An exception from a callback is reported, and leaves the client usable.
#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <future>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "client/call/session.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_callback_test {
namespace {

using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;

// These throw for any arguments.
constexpr auto kThrow = [](const auto&...) { throw std::runtime_error("out of paper"); };
constexpr auto kThrowInPredicate = [](const auto&...) {
  kThrow();
  return true;
};

// A scan has one item, and all other requests succeed.
void Succeed(FakeSession& session, const FakeRequest& request) {
  wire::ReplyHeader header = testing::Success(1, 1);
  header.set_mod_index(1);
  wire::ScanPage page;
  if (request.type == wire::FrameType::kScan) page.add_items()->set_key("k");
  session.Reply(request, header, page.SerializeAsString());
}

class ClientCallback : public ::testing::Test {
 protected:
  Options Logging() {
    Options options = At({node_.address()});
    options.observer.on_log = [this, first = true](Severity level, std::string_view text) mutable {
      if (level == Severity::kWarning && std::exchange(first, false)) {
        warning_.set_value(std::string(text));
      }
    };
    return options;
  }
  std::string FirstWarning() { return warning_.get_future().get(); }

  FakeNode node_{{}, Succeed};
  std::promise<std::string> warning_;
};

TEST_F(ClientCallback, ABlockingCallPassesTheExceptionToItsCaller) {
  Client client(Logging());
  EXPECT_THROW(static_cast<void>(client.ForEach({}, kThrowInPredicate)), std::runtime_error);
  EXPECT_TRUE(client.Get("k"));
}

TEST_F(ClientCallback, AnAsynchronousCallCompletesWithAnError) {
  Client client(Logging());
  const auto scanned = client.AsyncForEach({}, kThrowInPredicate, boost::asio::use_future).get();
  ASSERT_FALSE(scanned);
  EXPECT_EQ(scanned.error().code, ErrorCode::kCallbackFailed);
  EXPECT_TRUE(scanned.error().detail.ends_with("out of paper"));
  EXPECT_TRUE(FirstWarning().ends_with("out of paper"));
  EXPECT_TRUE(client.Get("k"));
}

TEST_F(ClientCallback, OnTheCallersLoopTheHandlerRunsOnceAndRunThrows) {
  boost::asio::io_context loop;
  Client client(loop, Logging());
  int completions = 0;
  client.AsyncForEach({}, kThrowInPredicate, [&](const Result<ScanSummary>& scanned) {
    ++completions;
    EXPECT_EQ(scanned.error().code, ErrorCode::kCallbackFailed);
  });
  EXPECT_THROW(loop.run(), std::runtime_error);
  client.AsyncScanAll({}, [&](const Result<ScanPage>& page) {
    ++completions;
    client.Close();
    kThrow(page);
  });
  EXPECT_THROW(loop.run(), std::runtime_error);
  loop.run();
  EXPECT_EQ(completions, 2);
}

boost::asio::awaitable<void> GetAndThrow(Client& client) {
  const auto got = co_await client.AsyncGet("k", boost::asio::use_awaitable);
  client.Close();
  kThrow(got);
}

TEST_F(ClientCallback, ACoroutinesExceptionGoesToItsCompletionToken) {
  boost::asio::io_context loop;
  Client client(loop, Logging());
  auto done = boost::asio::co_spawn(loop, GetAndThrow(client), boost::asio::use_future);
  loop.run();
  EXPECT_THROW(done.get(), std::runtime_error);
}

TEST_F(ClientCallback, OnLostIsReported) {
  Client client(Logging());
  const Session session = client.OpenSession({.on_lost = kThrow}).value();
  internal::MarkLost(StateOf(session), "deleted");
  EXPECT_TRUE(FirstWarning().ends_with("out of paper"));
  EXPECT_TRUE(client.Get("k"));
}

TEST_F(ClientCallback, IsClusterRejectsTheNode) {
  Client client(Logging().IsCluster(kThrowInPredicate));
  EXPECT_EQ(client.Get("k").error().code, ErrorCode::kWrongCluster);
  EXPECT_EQ(FirstWarning(), "Options::is_cluster threw: out of paper");
}

TEST_F(ClientCallback, OnSpanRunsAfterOnCallHasThrown) {
  Options options = Logging();
  options.traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  options.observer.on_call = kThrow;
  int spans = 0;
  options.observer.on_span = [&spans](const CallSpan& /*span*/) { ++spans; };
  Client client(options);
  EXPECT_TRUE(client.Get("k"));
  EXPECT_EQ(spans, 1);
  EXPECT_EQ(FirstWarning(), "Observer::on_call threw: out of paper");
}

TEST_F(ClientCallback, WithoutAWorkingLogTheExceptionGoesToStderr) {
  for (const bool has_log : {false, true}) {
    Options options = At({node_.address()});
    if (has_log) options.observer.on_log = kThrow;
    ::testing::internal::CaptureStderr();
    {
      Client client(options);
      client.AsyncGet("k", kThrow);
    }
    const std::string printed = ::testing::internal::GetCapturedStderr();
    EXPECT_NE(printed.find("handler or callback threw: out of paper"), std::string::npos);
  }
}

}  // namespace
}  // namespace quorate::client_callback_test
