// What an observer sees of Transact and Update.
#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "quorate/testing.h"
#include "tests/support/client_test_util.h"

namespace quorate::operation_report_test {
namespace {

using boost::asio::use_future;
using testing::Cluster;
using Texts = std::vector<std::string>;

constexpr const char* kTraceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

void ReadAndWrite(Txn& txn) {
  if (txn.Get("a") && txn.Scan(Range::Prefix("range/"))) txn.Put("a", "mine");
}

// The observer has run when a call returns, so the members need no lock.
class Observed : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { cluster = std::make_unique<Cluster>(); }
  static void TearDownTestSuite() { cluster.reset(); }

  Options ObservedOptions() {
    Options options = cluster->client_options();
    options.traceparent = kTraceparent;
    options.observer.on_call = [this](const CallEvent& call) {
      events.push_back(std::string(call.operation) + " " + std::to_string(call.attempts) + " " +
                       std::string(call.error != nullptr ? ToString(call.error->code) : "ok"));
      request_id = call.request_id;
      certificate = call.certificate;
    };
    options.observer.on_span = [this](const CallSpan& span) {
      spans.push_back(span.name + " " + std::to_string(span.refusals.size()));
    };
    return options;
  }

  // Returns the error of a transaction whose reads `interfere` changes in each attempt.
  template <typename Interfere>
  Error LoseTwice(const Interfere& interfere) {
    const auto function = [&](Txn& txn) {
      ReadAndWrite(txn);
      EXPECT_TRUE(interfere());
    };
    const auto done = client.Transact(function, {.max_attempts = 2});
    return done ? Error() : done.error();
  }

  inline static std::unique_ptr<Cluster> cluster;
  Texts events;
  Texts spans;
  std::string request_id;
  std::optional<Certificate> certificate;
  Client& rival = cluster->client();
  Client client{ObservedOptions()};
};

TEST_F(Observed, ALostTransactionIsOneFailedCall) {
  const Error error = LoseTwice([&] { return rival.Put("a", "theirs"); });
  EXPECT_EQ(events, Texts{"transact 2 COMPARE_FAILED"});
  EXPECT_EQ(spans, Texts{"quorate.transact 2"});
  EXPECT_FALSE(certificate);
  EXPECT_NE(ToString(error).find("[request " + request_id + "]"), std::string::npos);
  EXPECT_NE(error.detail.find("'a'"), std::string::npos) << error.detail;
}

TEST_F(Observed, AConflictNamesTheKeyInAScannedRange) {
  const Error error = LoseTwice([&] { return rival.Put("range/pha\nntom", ""); });
  EXPECT_NE(error.detail.find("'range/pha?ntom'"), std::string::npos) << error.detail;
}

TEST_F(Observed, ALostUpdateIsOneFailedCall) {
  int runs = 0;
  const auto function = [&](const std::optional<std::string>& /*old*/) {
    ++runs;
    EXPECT_TRUE(rival.Put("updated", "theirs"));
    return "mine";
  };
  // A busy machine may let the deadline pass during a request instead.
  Error error;
  while (error.code != ErrorCode::kCompareFailed) {
    runs = 0;
    events.clear();
    const auto done = client.Update("updated", function, {.timeout = std::chrono::seconds(1)});
    ASSERT_FALSE(done);
    error = done.error();
    ASSERT_TRUE(error.code == ErrorCode::kCompareFailed || error.code == ErrorCode::kDeadline);
  }
  EXPECT_EQ(events, Texts{"update " + std::to_string(runs) + " COMPARE_FAILED"});
  EXPECT_EQ(spans.back(), "quorate.update " + std::to_string(runs));
  EXPECT_EQ(error.request_id, request_id);
  EXPECT_NE(error.detail.find("'updated'"), std::string::npos) << error.detail;
}

boost::asio::awaitable<bool> TransactInCoroutine(Client& client) {
  const TransactFunction function(ReadAndWrite);
  co_return (co_await client.AsyncTransact(function, boost::asio::use_awaitable)).has_value();
}

TEST_F(Observed, EveryFormIsOneCall) {
  const auto set = [](const std::optional<std::string>& /*old*/) { return "new"; };
  const TransactReply blocking = client.Transact(ReadAndWrite).value();
  EXPECT_EQ(certificate.value().applied_index, blocking.revision);
  const std::string first_id = request_id;
  ASSERT_TRUE(client.AsyncTransact(ReadAndWrite, use_future).get());
  EXPECT_NE(request_id, first_id);
  ASSERT_TRUE(client.Update("a", set));
  ASSERT_TRUE(client.AsyncUpdate("a", set, use_future).get());

  boost::asio::io_context loop;
  Client on_loop(loop, ObservedOptions());
  bool committed = false;
  boost::asio::co_spawn(loop, TransactInCoroutine(on_loop),
                        [&](const std::exception_ptr& /*thrown*/, bool ok) {
                          committed = ok;
                          on_loop.Close();
                        });
  loop.run();
  EXPECT_TRUE(committed);
  EXPECT_EQ(events, (Texts{"transact 1 ok", "transact 1 ok", "update 1 ok", "update 1 ok",
                           "transact 1 ok"}));
  EXPECT_EQ(spans.size(), events.size());
}

TEST_F(Observed, EveryEndIsReported) {
  const Cancellation cancellation = Cancellation::Make();
  const auto cancel = [&](Txn& txn) {
    cancellation.Cancel();
    ReadAndWrite(txn);
  };
  const auto cancelled = client.Transact(cancel, {.cancellation = cancellation});
  ASSERT_FALSE(cancelled);
  EXPECT_EQ(cancelled.error().request_id, request_id);
  EXPECT_THROW(static_cast<void>(client.Transact([](Txn&) { throw std::range_error("mine"); })),
               std::range_error);
  const auto close = [&](Txn& txn) {
    client.Close();
    ReadAndWrite(txn);
  };
  EXPECT_FALSE(client.AsyncTransact(close, use_future).get());
  EXPECT_FALSE(client.Update("a", [](const auto& /*old*/) { return "new"; }));
  EXPECT_EQ(events, (Texts{"transact 1 CANCELLED", "transact 1 CALLBACK_FAILED",
                           "transact 1 CLOSED", "update 0 CLOSED"}));
  EXPECT_EQ(spans.size(), events.size());
}

TEST_F(Observed, OtherCallsAreReportedWithTheirCertificates) {
  const WriteReply put = client.Put("b", "1").value();
  EXPECT_EQ(certificate.value().applied_index, put.revision);
  const GetReply got = client.Get("b", {.level = StaleBy(std::chrono::seconds(5))}).value();
  ASSERT_TRUE(got.certificate.age);
  EXPECT_EQ(certificate.value().age, got.certificate.age);
  ASSERT_FALSE(client.Get(""));
  EXPECT_FALSE(certificate);

  events.clear();
  ASSERT_TRUE(client.Transact([&](Txn& /*txn*/) { EXPECT_TRUE(client.ScanAll(Range::All())); }));
  EXPECT_EQ(events, (Texts{"scan 1 ok", "transact 1 ok"}));
}

TEST(Steps, ShareTheRequestIdAndTheSpanOfTheirOperation) {
  std::mutex mutex;
  std::multiset<std::string> labels;
  const testing::FakeNode node({}, [&](testing::FakeSession& session, const auto& request) {
    const bool writes = request.type == wire::FrameType::kWrite;
    wire::RequestHeader header;
    if (writes) {
      ASSERT_TRUE(header.ParseFromString(request.header));
    } else {
      header = request.get().header();
    }
    const std::lock_guard lock(mutex);
    labels.insert(header.request_id() + " " + header.traceparent());
    labels.size() == 2 ? session.Refuse(request, wire::COMPARE_FAILED)
                       : session.Reply(request, testing::Success(1, 9));
  });
  std::string label;
  Options options = testing::At({node.address()});
  options.observer.on_span = [&](const CallSpan& span) {
    label = std::string(span.call.request_id) + " 00-" + span.trace_id + "-" + span.span_id + "-01";
  };
  const auto set = [](const std::optional<std::string>& /*old*/) { return "new"; };
  EXPECT_EQ(Client(options).Update("k", set, {.traceparent = kTraceparent}).value().attempts, 2);
  const std::lock_guard lock(mutex);
  EXPECT_EQ(labels.count(label), 4U);
}

}  // namespace
}  // namespace quorate::operation_report_test
