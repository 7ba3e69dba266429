// A client on an io_context that several threads run.
// Real time: the threads must run in parallel, and the tests only count.
#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/post.hpp>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "client/call/strand.h"
#include "quorate/client.h"
#include "tests/support/client_test_util.h"

namespace quorate::client_threads_test {
namespace {

namespace asio = boost::asio;
using internal::Strand;

// Runs the loop until it has no work. Returns the number of exceptions that left run().
int RunOnFourThreads(asio::io_context& loop) {
  std::atomic<int> thrown = 0;
  const auto run = [&] {
    while (!loop.stopped()) {
      try {
        loop.run();
      } catch (const std::runtime_error&) {
        ++thrown;
      }
    }
  };
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) thread = std::thread(run);
  for (std::thread& thread : threads) thread.join();
  return thrown;
}

// Loses increments if two threads are inside at once.
int SlowIncrement(int& count) {
  const int before = count;
  std::this_thread::yield();
  return count = before + 1;
}

TEST(ClientStrand, KeepsOrderAndExclusionThroughExceptions) {
  constexpr int kTasks = 300;
  asio::io_context loop;
  const Strand strand(loop);
  int total = 0;
  int posted = 0;
  int dispatched = 0;
  const auto task = [&total](int& next, int number) {
    return [&total, &next, number] {
      EXPECT_EQ(next++, number);
      if (SlowIncrement(total) % 100 == 0) throw std::runtime_error("from a task");
    };
  };
  int caught = 0;
  asio::post(loop, [&] {
    for (int i = 0; i < kTasks; ++i) {
      strand.Post(task(posted, i));
      try {
        strand.Dispatch(task(dispatched, i));
      } catch (const std::runtime_error&) {
        ++caught;
      }
    }
  });
  const int thrown = RunOnFourThreads(loop);
  EXPECT_EQ(total, 2 * kTasks);
  EXPECT_EQ(thrown + caught, total / 100);
}

TEST(ClientStrand, KeepsThePlainOrderOnOneThread) {
  asio::io_context loop;
  const Strand strand(loop);
  std::string order;
  asio::post(loop, [&] {
    strand.Post([&] { order += 'b'; });
    asio::post(loop, [&] { order += 'c'; });
    asio::post(strand.executor(), [&] { order += 'd'; });
    strand.Dispatch([&] { order += 'a'; });
  });
  loop.run();
  EXPECT_EQ(order, "abcd");
}

TEST(ClientStrand, FreesItsTasksWithTheLoop) {
  const auto counted = std::make_shared<int>();
  {
    asio::io_context loop;
    const Strand strand(loop);
    strand.Post([strand, counted] {});
  }
  EXPECT_EQ(counted.use_count(), 1);
}

TEST(ClientThreads, EachCallGetsItsOwnReplyAndHandlersNeverOverlap) {
  constexpr int kCalls = 500;
  const testing::FakeNode node({}, testing::KeyValueScript(1));
  asio::io_context loop;
  Options options = testing::At({"localhost" + node.address().substr(node.address().rfind(':'))});
  options.timeout = std::chrono::minutes(2);
  Client client(loop, options);
  int done = 0;
  const auto read = [&](const std::string& key) {
    client.AsyncGet(key, [&, key](const Result<GetReply>& got) {
      EXPECT_EQ(got ? got->value : ToString(got.error()), key);
      if (SlowIncrement(done) == kCalls) asio::post(loop, [&] { client.Close(); });
    });
  };
  for (int i = 0; i < kCalls; ++i) {
    asio::post(loop, [&, key = std::to_string(i)] {
      client.AsyncPut(key, key, [&, key](const Result<WriteReply>& /*checked by the read*/) {
        asio::post(loop, [&, key] { read(key); });
      });
    });
  }
  EXPECT_EQ(RunOnFourThreads(loop), 0);
  EXPECT_EQ(done, kCalls);
}

TEST(ClientThreads, DestructionBesideRepliesCompletesEachCallOnce) {
  constexpr int kCalls = 30;
  const testing::FakeNode node({}, testing::KeyValueScript(1));
  for (int destroy_after = 1; destroy_after < kCalls; destroy_after += 3) {
    asio::io_context loop;
    auto client = std::make_unique<Client>(loop, testing::At({node.address()}));
    int done = 0;
    for (int i = 0; i < kCalls; ++i) {
      client->AsyncGet("k", [&](const Result<GetReply>& /*any*/) {
        if (SlowIncrement(done) == destroy_after) asio::post(loop, [&] { client.reset(); });
      });
    }
    EXPECT_EQ(RunOnFourThreads(loop), 0);
    EXPECT_EQ(done, kCalls);
  }
}

}  // namespace
}  // namespace quorate::client_threads_test
