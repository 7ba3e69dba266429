// The destruction of a client waits briefly for pending releases, and for no other call.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <future>
#include <memory>
#include <thread>

#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_release_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::At;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::Stopwatch;

// The old leader opens sessions and ignores reads. It redirects other writes after an election.
class ClientRelease : public ::testing::Test {
 protected:
  void ServeAsOldLeader(FakeSession& session, const FakeRequest& request) {
    if (request.type != wire::FrameType::kWrite) return;
    if (request.command().has_open_session()) {
      wire::ReplyHeader header = testing::Success(1, 1);
      header.set_mod_index(1);
      return session.Reply(request, header);
    }
    if (++refusals <= 5) return session.Refuse(request, wire::NO_LEADER);
    session.Refuse(request, wire::NOT_LEADER, testing::MakeHint(2, new_leader.address()));
  }

  std::chrono::milliseconds TimeToDestroyClient() {
    const Stopwatch watch;
    client.reset();
    return watch.elapsed();
  }

  // Destroys clients of `loop` that have a pending release, and counts those that took a second.
  int CountWholeWaits(int clients) {
    int waits = 0;
    for (int i = 0; i < clients; ++i) {
      client = std::make_unique<Client>(loop, options);
      client->AsyncRevokeLease(7, [](const Result<LeaseReply>&) {});
      waits += TimeToDestroyClient() >= 1s;
    }
    return waits;
  }

  std::atomic<int> refusals = 0;
  FakeNode new_leader{{.id = 2}, testing::Answer(testing::Success(2, 2))};
  FakeNode old_leader{{},
                      [this](auto& session, auto& request) { ServeAsOldLeader(session, request); }};
  const Options options = At({old_leader.address()});
  boost::asio::io_context loop;
  std::unique_ptr<Client> client = std::make_unique<Client>(options);
};

TEST_F(ClientRelease, FollowsALeaderChange) {
  ASSERT_TRUE(client->OpenSession({}));
  client->AsyncGet("unanswered", [](const Result<GetReply>&) {});
  EXPECT_LT(TimeToDestroyClient(), testing::UpperLimit(1s));
  EXPECT_EQ(new_leader.requests(), 1);
}

TEST_F(ClientRelease, RevokesALeaseAndCompletesItsHandlerOnce) {
  int unknown = 0;
  client->AsyncRevokeLease(7, [&](const Result<LeaseReply>& reply) {
    unknown += !reply && reply.error().code == ErrorCode::kClosed && reply.error().maybe_applied();
  });
  client.reset();
  EXPECT_EQ(unknown, 1);
  EXPECT_EQ(new_leader.requests(), 1);
}

TEST_F(ClientRelease, GivesUpOnASilentCluster) {
  Session session = client->OpenSession({}).value();
  old_leader.SetScript(testing::Silence);
  session = {};
  EXPECT_LT(TimeToDestroyClient(), testing::UpperLimit(2100ms));
  EXPECT_EQ(old_leader.requests(), 2);
}

TEST_F(ClientRelease, DoesNotWaitForOtherCallsOrOpenSessions) {
  const Session session = client->OpenSession({}).value();
  old_leader.SetScript(testing::Silence);
  client->AsyncPut("k", "v", [](const Result<WriteReply>&) {});
  EXPECT_LT(TimeToDestroyClient(), testing::UpperLimit(100ms));
}

TEST_F(ClientRelease, WaitsForABorrowedLoopThatIsRunning) {
  client = std::make_unique<Client>(loop, options);
  const auto work = boost::asio::make_work_guard(loop);
  std::thread thread([this] { loop.run(); });
  EXPECT_TRUE(client->OpenSession({}));
  EXPECT_LT(TimeToDestroyClient(), testing::UpperLimit(1s));
  loop.stop();
  thread.join();
  EXPECT_EQ(new_leader.requests(), 1);
}

TEST_F(ClientRelease, ContinuesAfterDestructionInAHandler) {
  client = std::make_unique<Client>(loop, options);
  client->AsyncOpenSession({}, [this](Result<Session> session) {
    session = Session();
    EXPECT_LT(TimeToDestroyClient(), testing::UpperLimit(100ms));
  });
  loop.run();
  EXPECT_EQ(new_leader.requests(), 1);
}

TEST_F(ClientRelease, ContinuesWhenAnIdleLoopRunsAgain) {
  for (const bool stopped : {false, true}) {
    client = std::make_unique<Client>(loop, options);
    client->AsyncRevokeLease(7, [](const Result<LeaseReply>&) {});
    if (stopped) loop.stop();
    EXPECT_LT(TimeToDestroyClient(), testing::UpperLimit(stopped ? 100ms : 1100ms));
    loop.restart();
    loop.run();
  }
  EXPECT_EQ(new_leader.requests(), 2);
}

TEST_F(ClientRelease, WaitsOnceForALoopThatThisThreadPolls) {
  for (const int whole_waits : {1, 0, 0}) {
    EXPECT_EQ(CountWholeWaits(2), whole_waits);
    loop.run();
    loop.restart();
  }
  EXPECT_EQ(new_leader.requests(), 6);
}

TEST_F(ClientRelease, WaitsOnceEachTimeThatALoopIsBlocked) {
  for (int round = 0; round < 2; ++round) {
    std::promise<void> unblock;
    boost::asio::post(loop, [unblocked = unblock.get_future()] { unblocked.wait(); });
    loop.restart();
    const std::jthread thread([this] { loop.run(); });
    EXPECT_EQ(CountWholeWaits(3), 1);
    unblock.set_value();
  }
  EXPECT_EQ(new_leader.requests(), 6);
}

}  // namespace
}  // namespace quorate::client_release_test
