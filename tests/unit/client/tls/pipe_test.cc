// The pipe between a gateway and its own node: its window, its end, and its listener.
#include "client/tls/pipe.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <tuple>

#include "client/tls/pipe_listener.h"

namespace quorate::tls::pipe_test {
namespace {

namespace asio = boost::asio;
using Event = PipeEnd::Event;
constexpr std::size_t kWindow = PipeEnd::kWindowBytes;

class Pipe : public ::testing::Test {
 protected:
  Pipe() { std::tie(sender, receiver) = PipeEnd::MakePair(io.get_executor(), io.get_executor()); }

  bool Send(std::string bytes) const { return sender->TrySend(bytes); }
  void Await(PipeEnd& end, Event event) {
    end.Await(event, owner, [this] { ++events; });
  }
  int CountEvents() {
    io.restart();
    io.poll();
    return events;
  }

  asio::io_context io;
  std::unique_ptr<PipeEnd> sender;
  std::unique_ptr<PipeEnd> receiver;
  std::shared_ptr<void> owner = std::make_shared<int>();
  boost::system::error_code error;
  int events = 0;
};

TEST_F(Pipe, ABufferArrivesWithoutACopy) {
  std::string page(1 << 20, 'p');
  const void* const address = page.data();
  ASSERT_TRUE(sender->TrySend(page));
  EXPECT_EQ(page, "");
  const std::string received = receiver->Take(error);
  EXPECT_EQ(static_cast<const void*>(received.data()), address);
  EXPECT_EQ(received.size(), 1 << 20);
  EXPECT_EQ(receiver->Take(error), "");
  EXPECT_EQ(error, asio::error::would_block);
}

TEST_F(Pipe, AFullWindowRejectsFurtherBuffers) {
  ASSERT_TRUE(Send(std::string(kWindow - 1, 'a')));
  EXPECT_EQ(sender->backlog(), 0);
  ASSERT_TRUE(Send("b"));
  EXPECT_EQ(sender->backlog(), kWindow);
  std::string rejected = "c";
  EXPECT_FALSE(sender->TrySend(rejected));
  EXPECT_EQ(rejected, "c");
  EXPECT_TRUE(receiver->TrySend(rejected)) << "each direction has its own window";
  EXPECT_TRUE(receiver->Take(error) == std::string(kWindow - 1, 'a') + "b");
}

TEST_F(Pipe, TheSenderWaitsUntilLessThanTheWindowIsUnread) {
  ASSERT_TRUE(Send("12" + std::string(kWindow - 1, 'x')));
  Await(*sender, Event::kRoom);
  char byte = 0;
  ASSERT_EQ(receiver->Read(&byte, 1, error), 1);
  EXPECT_EQ(CountEvents(), 0);
  EXPECT_EQ(sender->backlog(), kWindow);
  ASSERT_EQ(receiver->Read(&byte, 1, error), 1);
  EXPECT_EQ(byte, '2');
  EXPECT_EQ(CountEvents(), 1);
  EXPECT_EQ(sender->backlog(), 0);
}

TEST_F(Pipe, TheReceiverWaitsForInputOnce) {
  Await(*receiver, Event::kInput);
  EXPECT_EQ(CountEvents(), 0);
  ASSERT_TRUE(Send("a"));
  ASSERT_TRUE(Send("b"));
  EXPECT_EQ(CountEvents(), 1);
  Await(*receiver, Event::kInput);
  EXPECT_EQ(CountEvents(), 2) << "the input is still unread";
}

TEST_F(Pipe, SentBytesOutlastACloseButNotAReset) {
  ASSERT_TRUE(Send("last words"));
  sender->Close();
  EXPECT_EQ(receiver->Take(error), "last words");
  EXPECT_FALSE(error);
  ASSERT_EQ(receiver->Take(error), "");
  EXPECT_EQ(error, asio::error::eof);

  std::tie(sender, receiver) = PipeEnd::MakePair(io.get_executor(), io.get_executor());
  ASSERT_TRUE(Send("outdated"));
  sender->Reset();
  EXPECT_EQ(receiver->Take(error), "");
  EXPECT_EQ(error, asio::error::eof);
}

TEST_F(Pipe, ADestroyedEndWakesTheOtherAndDropsItsOutput) {
  ASSERT_TRUE(Send(std::string(kWindow, 'a')));
  Await(*sender, Event::kRoom);
  Await(*sender, Event::kInput);
  receiver.reset();
  EXPECT_EQ(CountEvents(), 2);
  EXPECT_TRUE(Send(std::string(kWindow, 'b')));
  EXPECT_EQ(sender->backlog(), 0);
}

TEST_F(Pipe, AWaitEndsWithItsOwnerOrItsEnd) {
  Await(*sender, Event::kInput);
  sender->Close();
  EXPECT_EQ(CountEvents(), 0);
  Await(*receiver, Event::kInput);
  owner.reset();
  EXPECT_EQ(CountEvents(), 0);
}

TEST_F(Pipe, NothingIsPostedToADestroyedLoop) {
  auto other = std::make_unique<asio::io_context>();
  std::tie(sender, receiver) = PipeEnd::MakePair(io.get_executor(), other->get_executor());
  Await(*receiver, Event::kInput);
  other.reset();
  EXPECT_TRUE(Send("late"));
  EXPECT_EQ(CountEvents(), 0);
}

TEST_F(Pipe, TwoThreadsKeepTheOrderAndTheBound) {
  constexpr std::size_t kMaxBuffer = 3 * kWindow;
  std::string all;
  for (int number = 0; all.size() < 64 * kWindow; ++number) all += std::to_string(number);
  asio::io_context other;
  std::tie(sender, receiver) = PipeEnd::MakePair(io.get_executor(), other.get_executor());

  std::size_t sent = 0;
  auto sending = asio::make_work_guard(io);
  const std::function<void()> send = [&] {
    for (std::size_t size = 1; sent < all.size(); size = 1 + size * 7 % kMaxBuffer) {
      if (!Send(all.substr(sent, size))) return sender->Await(Event::kRoom, owner, send);
      sent += size;
      EXPECT_LT(sender->backlog(), kWindow + kMaxBuffer);
    }
    sender->ShutdownSend();
    sending.reset();
  };
  std::string received;
  auto receiving = asio::make_work_guard(other);
  const std::function<void()> receive = [&] {
    std::array<char, 10'000> part{};
    received.append(part.data(), receiver->Read(part.data(), part.size(), error));
    error == asio::error::eof ? receiving.reset() : receiver->Await(Event::kInput, owner, receive);
  };
  asio::post(io, send);
  asio::post(other, receive);
  std::thread thread([&other] { other.run(); });
  io.run();
  thread.join();
  EXPECT_TRUE(received == all);
}

TEST_F(Pipe, AStreamPassesWholeBuffersAndReportsTheBacklog) {
  Stream from(io.get_executor(), std::move(sender), "node:1");
  Stream to(io.get_executor(), std::move(receiver), "node:1");
  EXPECT_EQ(to.RemoteAddress(), "node:1");
  std::string output(kWindow, 'x');
  std::size_t offset = 0;
  EXPECT_EQ(from.SendBuffer(output, offset, error), kWindow);
  EXPECT_EQ(from.backlog(), kWindow);
  output = "next";
  EXPECT_EQ(from.SendBuffer(output, offset, error), 0U);
  EXPECT_FALSE(error);
  from.AwaitRoom(owner, [&] { from.SendBuffer(output, offset, error); });
  std::string input = "kept, and overwritten";
  std::size_t received = 0;
  to.AsyncReceive(owner, input, 4,
                  [&](const auto& /*error*/, std::size_t bytes) { received = bytes; });
  io.run();
  EXPECT_EQ(received, kWindow);
  EXPECT_EQ(input, "kept" + std::string(kWindow, 'x'));
  EXPECT_EQ(output, "");
  EXPECT_EQ(from.backlog(), 0U);
  EXPECT_TRUE(to.has_input());
  from.Reset();
  EXPECT_FALSE(to.has_input());
}

TEST(PipeListeners, ReplaceOneAddressOnTheLoopsThatTheyAreOfferedTo) {
  asio::io_context server;
  asio::io_context gateway;
  asio::io_context console;
  const auto listener = std::make_shared<PipeListener>(server, "node:1", false);
  listener->OfferTo(gateway);
  EXPECT_EQ(PipeListener::Find(gateway, "node:1"), listener);
  EXPECT_EQ(PipeListener::Find(gateway, "node:2"), nullptr);
  EXPECT_EQ(PipeListener::Find(console, "node:1"), nullptr);
}

// Otherwise a gateway could omit the name of its caller, who would then act as a member.
TEST(PipeListeners, BothEndsAgreeOnConfidentiality) {
  for (const bool confidential : {false, true}) {
    asio::io_context io;
    const auto listener = std::make_shared<PipeListener>(io, "node:1", confidential);
    std::optional<bool> at_server;
    listener->Start([&at_server](const Stream& stream) { at_server = stream.confidential(); });
    EXPECT_EQ(listener->Connect(io.get_executor()).value().confidential(), confidential);
    io.run();
    EXPECT_EQ(at_server, confidential);
  }
}

TEST(PipeListeners, AcceptOnlyBetweenStartAndStop) {
  asio::io_context io;
  const auto listener = std::make_shared<PipeListener>(io, "node:1", false);
  EXPECT_FALSE(listener->Connect(io.get_executor()));
  listener->Start([](const Stream& /*stream*/) { ADD_FAILURE() << "accepted after Stop()"; });
  Stream pending = listener->Connect(io.get_executor()).value();
  listener->Stop();
  EXPECT_FALSE(listener->Connect(io.get_executor()));
  io.run();
  boost::system::error_code error;
  char byte = 0;
  EXPECT_EQ(pending.read_some(&byte, 1, error), 0U);
  EXPECT_EQ(error, asio::error::eof);
}

}  // namespace
}  // namespace quorate::tls::pipe_test
