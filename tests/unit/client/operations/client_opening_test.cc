// The first attempt on a lock, which travels with the request that opens its session.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "quorate/client.h"
#include "tests/support/fake_node.h"

namespace quorate::client_opening_test {
namespace {

using testing::FakeRequest;
using testing::FakeSession;

constexpr std::uint64_t kOpenedAt = 7;

class OpeningWrite : public ::testing::Test {
 protected:
  enum class Answer : std::uint8_t { kExecute, kDisconnect, kSilence, kDeny };

  // The node gives the answers to successive opening writes.
  Options Start(std::vector<Answer> answers) {
    answers_ = std::move(answers);
    node_.emplace(
        testing::FakeNode::Settings{},
        [this](FakeSession& session, const FakeRequest& request) { Serve(session, request); });
    return {.endpoints = {node_->address()}};
  }

  // Returns all writes up to the first CloseSession.
  std::vector<wire::Command> Writes() { return closed_.get_future().get(); }

  std::promise<void> silent_;

 private:
  void Serve(FakeSession& session, const FakeRequest& request) {
    if (request.type != wire::FrameType::kWrite) return;
    const wire::Command command = request.command();
    if (!command.has_keep_session()) writes_.push_back(command);
    if (command.has_close_session()) closed_.set_value(writes_);
    const Answer answer = command.has_opening() ? answers_.at(openings_++) : Answer::kExecute;
    if (answer == Answer::kDisconnect) return session.Close();
    if (answer == Answer::kSilence) return silent_.set_value();
    if (answer == Answer::kDeny) return session.Refuse(request, wire::DENIED);
    wire::WriteResult result;
    result.mutable_range_transaction()->set_succeeded(true);
    wire::ReplyHeader header = testing::Success(1, kOpenedAt);
    header.set_mod_index(kOpenedAt);
    session.Reply(request, header, result.SerializeAsString());
  }

  std::vector<Answer> answers_;
  std::size_t openings_ = 0;
  std::vector<wire::Command> writes_;
  std::promise<std::vector<wire::Command>> closed_;
  std::optional<testing::FakeNode> node_;
};

TEST_F(OpeningWrite, TheHoldersWritesContinueTheSequence) {
  Client client(Start({Answer::kExecute}));
  {
    const auto lock = client.AcquireLock("lock");
    ASSERT_TRUE(lock) << lock.error().detail;
    EXPECT_TRUE(client.Put("k", "v", {.session = lock->session()}));
  }
  const auto writes = Writes();
  ASSERT_EQ(writes.size(), 3U);
  EXPECT_TRUE(writes[0].has_range_transaction());
  EXPECT_EQ(writes[1].session().seq(), 2U);
  EXPECT_EQ(writes[1].session().guard_key(), "lock");
  EXPECT_EQ(writes[2].close_session().id(), kOpenedAt);
}

TEST_F(OpeningWrite, AValueAboveTheLimitOfAPutIsNotSent) {
  Client client(Start({}));
  const auto lock =
      client.AcquireLock("lock", {.holder = std::string(wire::kMaxValueBytes + 1, 'x')});
  ASSERT_FALSE(lock);
  EXPECT_EQ(lock.error().code, ErrorCode::kTooLarge);
  EXPECT_EQ(Writes().size(), 2U);
}

TEST_F(OpeningWrite, AUserWithoutAccessToTheQueueUsesCompareAndSet) {
  Client client(Start({Answer::kDeny}));
  EXPECT_TRUE(client.AcquireLock("lock"));
  const auto writes = Writes();
  ASSERT_EQ(writes.size(), 4U);
  EXPECT_TRUE(writes[2].has_compare_and_set());
}

TEST_F(OpeningWrite, ARetryAndTheReleaseNameTheSameToken) {
  Client client(Start({Answer::kDisconnect, Answer::kExecute}));
  EXPECT_TRUE(client.AcquireLock("lock"));
  const auto writes = Writes();
  ASSERT_EQ(writes.size(), 3U);
  EXPECT_EQ(writes[1].opening().token(), writes[0].opening().token());
  EXPECT_EQ(writes[2].close_session().token(), writes[0].opening().token());
}

TEST_F(OpeningWrite, AnUnknownOutcomeClosesTheSessionByItsToken) {
  Client client(Start({Answer::kSilence}));
  const Cancellation cancellation = Cancellation::Make();
  auto lock =
      client.AsyncAcquireLock("lock", {.cancellation = cancellation}, boost::asio::use_future);
  silent_.get_future().wait();
  cancellation.Cancel();
  EXPECT_FALSE(lock.get());
  const auto writes = Writes();
  ASSERT_EQ(writes.size(), 2U);
  EXPECT_EQ(writes[1].close_session().token(), writes[0].opening().token());
}

}  // namespace
}  // namespace quorate::client_opening_test
