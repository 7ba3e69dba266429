// The session of a lock: its guard key, and its end when the lock is lost.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/use_future.hpp>
#include <future>
#include <string>

#include "client/call/session.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_guard_test {
namespace {

using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;

void Accept(FakeSession& session, const FakeRequest& request) {
  wire::ReplyHeader header = testing::Success(1, 100);
  header.set_mod_index(100);
  session.Reply(request, header);
}

void RejectAsLockLost(FakeSession& session, const FakeRequest& request) {
  wire::ReplyHeader header = testing::Success(1, 100);
  header.mutable_error()->set_code(wire::SESSION_EXPIRED);
  header.mutable_error()->set_because(wire::LOCK_LOST);
  header.mutable_error()->set_message("the lock was lost");
  session.Reply(request, header);
}

// A client with a guarded session, at a node that leaves the session's writes to `on_write`.
struct GuardedClient {
  explicit GuardedClient(const testing::Script& on_write)
      : node({},
             [this, on_write](FakeSession& connection, const FakeRequest& request) {
               const wire::Command command = request.command();
               if (command.has_close_session() && ++closes == 1) closed.set_value();
               command.has_session() ? on_write(connection, request) : Accept(connection, request);
             }),
        client(At({node.address()})),
        session(client.OpenSession({.on_lost = [this] { ++losses; }}).value()) {
    internal::GuardWrites(*StateOf(session), "lock");
  }
  Result<WriteReply> Put() { return client.Put("k", "v", {.session = session}); }

  std::atomic<int> losses{0};
  std::atomic<int> closes{0};
  std::promise<void> closed;
  FakeNode node;
  Client client;
  Session session;
};

TEST(ClientGuard, AWriteCarriesTheGuardKey) {
  GuardedClient holder([](FakeSession& session, const FakeRequest& request) {
    EXPECT_EQ(request.command().session().guard_key(), "lock");
    EXPECT_EQ(request.command().session().seq(), 1U);
    Accept(session, request);
  });
  EXPECT_TRUE(holder.Put());
}

TEST(ClientGuard, ARejectedWriteEndsTheSessionWithAKnownOutcome) {
  int attempts = 0;
  GuardedClient holder([&attempts](FakeSession& session, const FakeRequest& request) {
    ++attempts == 1 ? session.Close() : RejectAsLockLost(session, request);
  });
  for (int i = 0; i < 2; ++i) {
    const auto put = holder.Put();
    ASSERT_FALSE(put);
    EXPECT_EQ(put.error().code, ErrorCode::kSessionExpired);
    EXPECT_EQ(put.error().because, ErrorCode::kLockLost);
    EXPECT_EQ(put.error().error_class, ErrorClass::kFinal);
    EXPECT_EQ(put.error().detail, "the lock was lost");
  }
  holder.closed.get_future().wait();
  EXPECT_TRUE(holder.session.lost());
  EXPECT_EQ(holder.losses, 1);
  EXPECT_EQ(attempts, 2);
}

TEST(ClientGuard, ALostSessionIsClosedOnlyAfterItsLastWrite) {
  std::promise<void> arrived;
  std::atomic<bool> answers{false};
  GuardedClient holder([&](FakeSession& session, const FakeRequest& request) {
    if (answers.exchange(true)) return Accept(session, request);
    arrived.set_value();
  });
  auto put = holder.client.AsyncPut("k", "v", {.session = holder.session}, boost::asio::use_future);
  arrived.get_future().wait();
  internal::MarkLost(StateOf(holder.session), "deleted");
  internal::MarkLost(StateOf(holder.session), "deleted again");
  EXPECT_TRUE(holder.session.lost());
  EXPECT_EQ(holder.Put().error().detail, "deleted");
  ASSERT_TRUE(holder.client.Put("other", "v"));
  EXPECT_EQ(holder.closes, 0);
  holder.node.Disconnect();
  EXPECT_TRUE(put.get());
  holder.closed.get_future().wait();
  EXPECT_EQ(holder.losses, 1);
}

}  // namespace
}  // namespace quorate::client_guard_test
