#include "src/server/http/handshake_queue.h"

#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <string>
#include <string_view>

namespace quorate::server::handshake_queue_test {
namespace {

using namespace std::chrono_literals;

// A thread with a virtual clock. It records each step as its name, and other handlers as dots.
struct Thread {
  void AddSteps(std::string_view names) {
    for (const char name : names) {
      queue.Add([this, name] {
        order += name;
        now += 2ms;
      });
    }
  }

  // Like a reply, which continues once in each iteration of the loop.
  void AddHandlers(int count, std::chrono::microseconds each) {
    boost::asio::post(loop, [this, count, each] {
      order += '.';
      now += each;
      if (count > 1) AddHandlers(count - 1, each);
    });
  }

  std::string Run() {
    loop.restart();
    loop.run();
    return std::exchange(order, {});
  }

  boost::asio::io_context loop{1};
  HandshakeQueue::Clock::time_point now;
  HandshakeQueue queue{loop, [this] { return now; }};
  std::string order;
};

TEST(HandshakeQueue, AShortHandlerWaitsForOneStep) {
  Thread thread;
  thread.AddSteps("abcdef");
  thread.AddHandlers(3, 1ms);
  EXPECT_EQ(thread.Run(), "a.b.c.def");
}

TEST(HandshakeQueue, AReplyInManyPartsGetsAThirdOfTheThread) {
  Thread thread;
  thread.AddSteps("abcde");
  thread.AddHandlers(10, 250us);
  EXPECT_EQ(thread.Run(), "a....b....c..de");
}

TEST(HandshakeQueue, HandshakesGetHalfOfABusyThread) {
  Thread thread;
  thread.AddHandlers(4, 6ms);
  thread.AddSteps("abcdefg");
  EXPECT_EQ(thread.Run(), ".abc.def.g.");
}

TEST(HandshakeQueue, IdleTimeDoesNotLengthenATurn) {
  Thread thread;
  thread.AddSteps("a");
  EXPECT_EQ(thread.Run(), "a");
  thread.now += 1h;
  thread.AddSteps("bc");
  thread.AddHandlers(1, 1ms);
  EXPECT_EQ(thread.Run(), "b.c");
}

TEST(HandshakeQueue, AStepMayAddSteps) {
  Thread thread;
  thread.queue.Add([&thread] { thread.AddSteps("ab"); });
  thread.AddHandlers(2, 1ms);
  EXPECT_EQ(thread.Run(), ".a.b");
}

}  // namespace
}  // namespace quorate::server::handshake_queue_test
