#include "src/etcd_api/watch/catch_up_queue.h"

#include <gtest/gtest.h>

#include <string>
#include <thread>

namespace quorate::etcd_api::watch::catch_up_queue_test {
namespace {

TEST(CatchUpQueue, AnotherCallWaitsForOneLongStep) {
  boost::asio::io_context loop;
  const auto queue = std::make_shared<CatchUpQueue>();
  std::string order;
  for (const char stream : {'a', 'b', 'c'}) {
    queue->Add(loop, [&order, stream] {
      order += stream;
      std::this_thread::sleep_for(CatchUpQueue::kTurn);
    });
  }
  boost::asio::post(loop, [&] { order += '-'; });
  loop.run();
  EXPECT_EQ(order, "a-bc");
}

TEST(CatchUpQueue, AStepMayAddStepsAndReleaseTheQueue) {
  boost::asio::io_context loop;
  auto queue = std::make_shared<CatchUpQueue>();
  queue->Add(loop, [&] { queue->Add(loop, [&] { queue.reset(); }); });
  loop.run();
  EXPECT_EQ(queue, nullptr);
}

}  // namespace
}  // namespace quorate::etcd_api::watch::catch_up_queue_test
