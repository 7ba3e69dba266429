// Mirror::WaitFor() with tokens that it cannot simply await.
#include <atomic>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/fake_node.h"
#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::mirror_wait_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

std::string_view CodeOf(const Result<Token>& result) {
  return result ? "OK" : ToString(result.error().code);
}

class MirrorWait : public BusyClient {
 protected:
  Token Unreachable() {
    Token token = client.Put("other", "").value().token;
    token.index += 100'000'000;
    return token;
  }

  // Without a change in its range, this mirror gets no page during a test.
  const Mirror mirror = client.Mirror(Range::Prefix("config/"), {.quiet = 1h, .max_age = 1h});
};

TEST_F(MirrorWait, ManyThreadsWaitForWritesInsideAndOutsideTheRange) {
  std::vector<std::jthread> threads(16);
  for (std::size_t i = 0; i < threads.size(); ++i) {
    threads[i] = std::jthread([this, key = "config/" + std::to_string(i)] {
      for (int round = 0; round < 10; ++round) {
        const std::string value = std::to_string(round);
        Token token = client.Put(key, value).value().token;
        if (round % 2 == 1) token = client.Put("other", "").value().token;
        ASSERT_EQ(CodeOf(mirror.WaitFor(token, kPatience)), "OK");
        EXPECT_GE(mirror.at().index, token.index);
        EXPECT_EQ(mirror.Read(key, kWaitForever).value().value_or(Item()).value, value);
      }
    });
  }
}

TEST_F(MirrorWait, EndsAtItsDeadline) {
  EXPECT_EQ(CodeOf(mirror.WaitFor({}, kWaitForever)), "OK");
  for (const auto time : {std::chrono::milliseconds::min(), 0ms, 20ms}) {
    EXPECT_EQ(CodeOf(mirror.WaitFor(Unreachable(), time)), "DEADLINE");
  }
}

TEST_F(MirrorWait, RejectsAForeignToken) {
  for (const auto field : {&Token::cluster_id, &Token::incarnation}) {
    for (Token token : {mirror.WaitFor({}, kPatience).value(), Unreachable()}) {
      ++(token.*field);
      EXPECT_EQ(CodeOf(mirror.WaitFor(token, kPatience)), "DIVERGED");
    }
  }
  EXPECT_TRUE(client.Get("other"));
}

TEST_F(MirrorWait, EndsWithTheMirrorOrItsClient) {
  const Token reached = mirror.WaitFor({}, kPatience).value();
  const Token token = Unreachable();
  auto waiter = std::async(std::launch::async, [&] { return mirror.WaitFor(token, kPatience); });
  mirror.StopAndWait();
  EXPECT_EQ(CodeOf(waiter.get()), "CLOSED");
  EXPECT_EQ(CodeOf(mirror.WaitFor(reached, 0ms)), "OK");
  const Mirror orphan = Client(cluster.client_options()).Mirror(Range::All());
  EXPECT_EQ(CodeOf(orphan.WaitFor(token, kPatience)), "CLOSED");
}

TEST_F(MirrorWait, DoesNotBlockTheLoop) {
  const Token reached = mirror.WaitFor({}, kPatience).value();
  const auto done = std::make_shared<std::promise<void>>();
  client.AsyncPut("other", "", {}, [&, done](const Result<WriteReply>& put) {
    EXPECT_EQ(CodeOf(mirror.WaitFor(reached, kPatience)), "OK");
    EXPECT_EQ(CodeOf(mirror.WaitFor(put.value().token, kPatience)), "INVALID");
    done->set_value();
  });
  done->get_future().wait();
}

TEST(MirrorWaitWithoutPermission, FailsBeforeAndAfterTheLoad) {
  for (const auto denied : {wire::FrameType::kScan, wire::FrameType::kWatch}) {
    const testing::FakeNode node(
        {}, [=](testing::FakeSession& session, const testing::FakeRequest& request) {
          if (request.type == denied) return session.Refuse(request, wire::DENIED);
          session.Reply(request, testing::Success(1, 100), "");
        });
    Client client({.endpoints = {node.address()}});
    Token token = client.Get("key").value().token;
    ++token.index;
    EXPECT_EQ(CodeOf(client.Mirror(Range::All()).WaitFor(token, kPatience)), "DENIED");
  }
}

// The mirror's own watch learns of the restore only after the waiter's probe.
TEST(MirrorWaitAfterRestore, WaitsForTheReload) {
  std::atomic<std::uint64_t> incarnation = 1;
  const testing::FakeNode node(
      {}, [&](testing::FakeSession& session, const testing::FakeRequest& request) {
        wire::WatchRequest watch;
        const bool watches =
            request.type == wire::FrameType::kWatch && watch.ParseFromString(request.header);
        if (watch.from().incarnation() == 2) incarnation = 2;
        if (watches && watch.from().incarnation() != incarnation)
          return session.Refuse(request, wire::DIVERGED);
        wire::ReplyHeader header = testing::Success(1, incarnation == 1 ? 100 : 50);
        header.mutable_certificate()->set_incarnation(incarnation);
        wire::WatchPage page;
        if (watches) *page.mutable_next() = watch.from();
        session.After(5ms, [=](testing::FakeSession& later) {
          later.Reply(request, header, page.SerializeAsString());
        });
      });
  Client client({.endpoints = {node.address()}});
  const Mirror mirror = client.Mirror(Range::All());
  const Token old = mirror.WaitFor({}, kPatience).value();
  const Token restored{.cluster_id = old.cluster_id, .incarnation = 2, .term = 3, .index = 50};
  EXPECT_EQ(mirror.WaitFor(restored, kPatience).value(), restored);
  EXPECT_EQ(CodeOf(mirror.WaitFor(old, kPatience)), "DIVERGED");
}

}  // namespace
}  // namespace quorate::patterns::mirror_wait_test
