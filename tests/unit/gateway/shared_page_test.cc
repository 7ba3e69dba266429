#include "src/gateway/sharing/shared_page.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace quorate::gateway::shared_page_test {
namespace {

using namespace std::chrono_literals;
using Bodies = std::vector<std::string>;
using Done = std::function<void(std::string)>;

// Its renderings end when the test says so.
struct Port {
  explicit Port(std::chrono::milliseconds pause)
      : page(loop, pause, [this](Done done) { renderings.push_back(std::move(done)); }) {}

  void Request(int count) {
    for (int i = 0; i < count; ++i) {
      page.Get([this](const auto& got) { delivered.push_back(*got); });
    }
    Run();
  }
  void Finish(const std::string& body) {
    renderings.back()(body);
    Run();
  }
  void Run() {
    loop.restart();
    loop.run_for(5s);  // poll() can miss a timer that has just expired
  }

  boost::asio::io_context loop{1};
  SharedPage<std::string> page;
  std::vector<Done> renderings;
  Bodies delivered;
};

TEST(SharedPage, RequestsShareTheFirstRenderingThatStartsAfterThem) {
  Port port(0ms);
  port.Request(2);
  port.Request(3);
  EXPECT_EQ(port.renderings.size(), 1);
  port.Finish("old");
  EXPECT_EQ(port.delivered, Bodies(2, "old"));
  port.Finish("new");
  EXPECT_EQ(port.delivered, (Bodies{"old", "old", "new", "new", "new"}));
  EXPECT_EQ(port.renderings.size(), 2);
}

TEST(SharedPage, APauseFollowsEachRendering) {
  Port port(1h);
  port.Request(1);
  port.Finish("page");
  port.Request(1);
  EXPECT_EQ(port.renderings.size(), 1);
  EXPECT_EQ(port.delivered, Bodies{"page"});
}

}  // namespace
}  // namespace quorate::gateway::shared_page_test
