// How a client frees the results of its session, and what it does when the session is full.
#include <gtest/gtest.h>

#include <atomic>
#include <string>

#include "client/call/session.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_received_test {
namespace {

using internal::BootTime;
using internal::ReceivedResults;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;

void Answer(FakeSession& connection, const FakeRequest& request, bool full = false) {
  wire::ReplyHeader header = testing::Success(1, 100);
  header.set_mod_index(100);
  if (full) header.mutable_error()->set_code(wire::OVERLOADED);
  connection.Reply(request, header);
}

TEST(ReceivedResults, SequentialWritesNeedNoReportUntilTheyStop) {
  ReceivedResults results;
  BootTime now{};
  for (std::uint64_t seq = 1; seq < 20; ++seq, now += ReceivedResults::kIdleTime / 2) {
    results.ForgetBelow(seq);
    results.Add(seq, 1 << 20, now);
    EXPECT_EQ(results.due(), now + ReceivedResults::kIdleTime);
  }
  EXPECT_EQ(results.TakeBatch(), std::vector<std::uint64_t>{19});
  EXPECT_EQ(results.due(), BootTime::max());
}

TEST(ReceivedResults, ABurstIsReportedAtOnceInBatches) {
  ReceivedResults results;
  for (std::uint64_t seq = 1; seq <= 100; ++seq) results.Add(seq, 50'000, BootTime{});
  EXPECT_EQ(results.due(), BootTime{});
  EXPECT_EQ(results.TakeBatch().size(), wire::kMaxReceivedResults);
  EXPECT_EQ(results.TakeBatch().size(), 100 - wire::kMaxReceivedResults);
}

TEST(ClientReceived, AWriteInASessionPromisesReports) {
  const FakeNode node({}, [](FakeSession& connection, const FakeRequest& request) {
    const wire::Command command = request.command();
    EXPECT_EQ(command.session().reports_received(), command.has_put());
    Answer(connection, request);
  });
  Client client(testing::At({node.address()}));
  EXPECT_TRUE(client.Put("k", "v", {.session = client.OpenSession().value()}));
}

// Returns whether the attempt after a rejection still had its session.
bool StaysInFullSession(bool best_effort, bool loses_reply) {
  std::atomic<int> attempt{loses_reply ? 0 : 1};
  std::atomic<bool> in_session{false};
  const FakeNode node({}, [&](FakeSession& connection, const FakeRequest& request) {
    if (!request.command().has_put()) return Answer(connection, request);
    in_session = request.command().has_session();
    ++attempt == 1 ? connection.Close() : Answer(connection, request, /*full=*/attempt == 2);
  });
  Client client(testing::At({node.address()}));
  const Session session = client.OpenSession().value();
  StateOf(session)->best_effort = best_effort;
  EXPECT_TRUE(client.Put("k", "v", {.session = session}));
  return in_session;
}

TEST(ClientReceived, AWriteLeavesAFullSessionOnlyIfThatIsSafe) {
  EXPECT_FALSE(StaysInFullSession(/*best_effort=*/true, /*loses_reply=*/false));
  EXPECT_TRUE(StaysInFullSession(/*best_effort=*/true, /*loses_reply=*/true));
  EXPECT_TRUE(StaysInFullSession(/*best_effort=*/false, /*loses_reply=*/false));
}

}  // namespace
}  // namespace quorate::client_received_test
