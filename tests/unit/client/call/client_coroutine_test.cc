// Calls from coroutines, whose arguments some compilers free twice, and Asio's cancellation.
#include <gtest/gtest.h>

#include <utility>
// Boost 1.74's awaitable.hpp needs std::exchange and does not include it.
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/version.hpp>
#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#if BOOST_VERSION >= 107700
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#endif

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

// A completion token that returns the executor of the call's initiation object.
struct AskExecutor {};
template <>
class boost::asio::async_result<AskExecutor, void(quorate::Result<quorate::WriteReply>)> {
 public:
  template <typename Initiation, typename... Arguments>
  static auto initiate(Initiation&& initiation, AskExecutor, Arguments&&...) {
    return initiation.get_executor();
  }
};

// GCC reports a false positive when it inlines Boost 1.74's coroutine frame allocation.
#pragma GCC diagnostic ignored "-Wmismatched-new-delete"

namespace quorate::client_coroutine_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using boost::asio::awaitable;
using boost::asio::steady_timer;
using boost::asio::use_awaitable;
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::KeyValueScript;
using testing::Stopwatch;
using testing::Success;

// These are long enough to be allocated on the heap, so that a double free is detected.
const std::string kKey(100, 'k');
const std::string kValue(1000, 'v');

// Runs the coroutine to completion on a new loop, with a client for the given node.
void RunToItsEnd(const FakeNode& node, const std::function<awaitable<void>(Client&)>& coroutine) {
  boost::asio::io_context loop;
  Client client(loop, At({node.address()}));
  bool ended = false;
  boost::asio::co_spawn(loop, coroutine(client), [&](const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
    ended = true;
    client.Close();
  });
  loop.run_for(10s);
  EXPECT_TRUE(ended);
}

awaitable<void> WithoutOptions(Client& client) {
  EXPECT_TRUE(co_await client.AsyncPut(kKey, kValue, use_awaitable));
  const auto got = co_await client.AsyncGet(kKey, use_awaitable);
  EXPECT_TRUE(got && got->value == kValue);
  EXPECT_TRUE(co_await client.AsyncDelete(kKey, use_awaitable));
  const auto session = co_await client.AsyncOpenSession(use_awaitable);
  EXPECT_TRUE(session);
  EXPECT_TRUE(co_await client.AsyncCloseSession(*session, use_awaitable));
}

awaitable<void> WithSetters(Client& client, std::shared_ptr<int> counted) {
  const auto session = co_await client.AsyncOpenSession(
      SessionOptions().Ttl(5s).OnLost([counted] {}), use_awaitable);
  EXPECT_TRUE(session);
  EXPECT_TRUE(co_await client.AsyncPut(std::string(kKey), std::string(kValue),
                                       WriteOptions().Session(*session).Attach().RequestId(kKey),
                                       use_awaitable));
  const auto got = co_await client.AsyncGet(
      std::string(kKey), ReadOptions().Level(kEventual).Timeout(5s).RequestId(std::string(kKey)),
      use_awaitable);
  EXPECT_TRUE(got && got->value == kValue);
  const auto step = co_await client.AsyncGet(
      kKey, ReadOptions().Sla(ParseSla("strong@20ms > eventual").value()), use_awaitable);
  EXPECT_TRUE(step);
  EXPECT_TRUE(
      co_await client.AsyncCloseSession(*session, CallOptions().Timeout(5s), use_awaitable));
}

awaitable<void> OfSeveralCalls(Client& client) {
  const auto lock = co_await client.AsyncAcquireLock(kKey, use_awaitable);
  EXPECT_TRUE(lock);
  EXPECT_TRUE(co_await client.AsyncAcquireLock(kKey + "2", LockOptions().Holder(kValue).Wait(1s),
                                               use_awaitable));
  std::vector<std::string> keys;
  const auto each = [&](const Item& item) {
    keys.push_back(item.key);
    return true;
  };
  const auto summary = co_await client.AsyncForEach(Range::Prefix(kKey), each, use_awaitable);
  EXPECT_TRUE(summary && keys.size() == 1 && keys[0] == kKey);
  EXPECT_TRUE(co_await client.AsyncScanAll(Range::Prefix(kKey), ScanOptions().Level(kEventual),
                                           use_awaitable));
  EXPECT_TRUE(co_await client.AsyncDeleteAll(Range::Prefix(kKey), use_awaitable));
  EXPECT_TRUE(co_await client.AsyncDeleteAllInSteps(Range::Prefix(kKey), use_awaitable));
}

TEST(ClientCoroutine, CallsOfSeveralOthersAreLikeAnyOther) {
  const FakeNode node(
      {}, [store = KeyValueScript(1)](FakeSession& session, const FakeRequest& request) {
        if (request.type == wire::FrameType::kWrite && request.command().has_range_transaction()) {
          wire::WriteResult acquired;
          acquired.mutable_range_transaction()->set_succeeded(true);
          if (!request.command().has_opening()) acquired.mutable_range_transaction()->add_results();
          wire::ReplyHeader header = Success(1, 99);
          header.set_mod_index(99);
          return session.Reply(request, header, acquired.SerializeAsString());
        }
        if (request.type != wire::FrameType::kScan) return store(session, request);
        wire::ScanPage page;
        page.add_items()->set_key(kKey);
        session.Reply(request, Success(1, 99), page.SerializeAsString());
      });
  for (int i = 0; i < 10; ++i) {
    RunToItsEnd(node, [](Client& client) { return OfSeveralCalls(client); });
  }
}

TEST(ClientCoroutine, OptionsMayBeLeftOut) {
  const FakeNode node({}, KeyValueScript(1));
  RunToItsEnd(node, [](Client& client) { return WithoutOptions(client); });
}

TEST(ClientCoroutine, SettersAreSafeWithinTheExpression) {
  const FakeNode node({}, KeyValueScript(1));
  const auto counted = std::make_shared<int>();
  for (int i = 0; i < 10; ++i) {
    RunToItsEnd(node, [&](Client& client) { return WithSetters(client, counted); });
  }
  EXPECT_EQ(counted.use_count(), 1);  // neither leaked nor released twice
}

awaitable<void> CancelBy(Client& client, Cancellation cancellation) {
  steady_timer timer(co_await boost::asio::this_coro::executor, 20ms);
  timer.async_wait([&](const boost::system::error_code&) { cancellation.Cancel(); });
  const auto got = co_await client.AsyncGet(
      kKey, ReadOptions().Timeout(9s).Cancellation(cancellation), use_awaitable);
  EXPECT_EQ(got.error().code, ErrorCode::kCancelled);
}

TEST(ClientCoroutine, ACancellationEndsACallAtOnce) {
  const FakeNode node({}, testing::Silence);
  const Stopwatch watch;
  RunToItsEnd(node, [](Client& client) { return CancelBy(client, Cancellation::Make()); });
  EXPECT_LT(watch.elapsed(), 3s);
}

// From Boost 1.86 on, cancel_after sets its timer on this executor.
TEST(ClientCoroutine, CancelAfterFindsAnExecutor) {
  boost::asio::io_context loop;
  Client client(loop, At({"127.0.0.1:1"}));
  EXPECT_EQ(client.AsyncPut(kKey, kValue, AskExecutor()), loop.get_executor());
}

#if BOOST_VERSION >= 107700
using namespace boost::asio::experimental::awaitable_operators;  // NOLINT

awaitable<void> RaceWithATimer(Client& client, std::chrono::milliseconds time, std::size_t winner) {
  steady_timer timer(co_await boost::asio::this_coro::executor, time);
  const auto first =
      co_await (client.AsyncPut(kKey, kValue, use_awaitable) || timer.async_wait(use_awaitable));
  EXPECT_EQ(first.index(), winner);
}

TEST(ClientCoroutine, ATimerEndsACallAtOnce) {
  const FakeNode silent({}, testing::Silence);
  const Stopwatch watch;
  RunToItsEnd(silent, [](Client& client) { return RaceWithATimer(client, 20ms, 1); });
  EXPECT_LT(watch.elapsed(), 1s);  // the call had 2 s
  const FakeNode node({}, KeyValueScript(1));
  RunToItsEnd(node, [](Client& client) { return RaceWithATimer(client, 9s, 0); });
  EXPECT_LT(watch.elapsed(), 3s);
}

TEST(ClientCoroutine, ASignalReachesACallOfTheClientsOwnThread) {
  const FakeNode node({}, testing::Silence);
  Client client(At({node.address()}));
  boost::asio::cancellation_signal signal;
  std::promise<Error> ended;
  client.AsyncPut(
      kKey, kValue,
      boost::asio::bind_cancellation_slot(
          signal.slot(), [&](const Result<WriteReply>& put) { ended.set_value(put.error()); }));
  while (node.requests() == 0) std::this_thread::sleep_for(1ms);
  signal.emit(boost::asio::cancellation_type::total);  // a write that was sent cannot promise that
  signal.emit(boost::asio::cancellation_type::terminal);
  const Error error = ended.get_future().get();
  EXPECT_EQ(error.code, ErrorCode::kCancelled);
  EXPECT_TRUE(error.maybe_applied());
}
#endif

awaitable<void> GetInto(Client& client, std::shared_ptr<bool> found) {
  const auto got = co_await client.AsyncGet(kKey, use_awaitable);
  *found = got && got->found;
}

TEST(ClientCoroutine, IsFreedWithALoopThatNeverRunsAgain) {
  const FakeNode silent({}, nullptr);
  const auto found = std::make_shared<bool>();
  {
    boost::asio::io_context loop;
    Client client(loop, At({silent.address()}));
    boost::asio::co_spawn(loop, GetInto(client, found), [](const std::exception_ptr&) {});
    while (silent.requests() == 0 && found.use_count() > 1) loop.run_for(1ms);
    ASSERT_GT(found.use_count(), 1);
  }
  EXPECT_EQ(found.use_count(), 1);
}

}  // namespace
}  // namespace quorate::client_coroutine_test
