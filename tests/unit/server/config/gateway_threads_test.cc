// The number of threads for the HTTP and etcd ports.
#include "src/server/config/gateway_threads.h"

#include <gtest/gtest.h>
#include <spdlog/sinks/null_sink.h>

#include <memory>

#include "src/server/config/options.h"
#include "src/server/util/logger.h"

namespace quorate::server::gateway_threads_test {
namespace {

std::size_t Choose(const ServerOptions& options, std::size_t cores) {
  const Logger log(LogFormat::kText, spdlog::level::info, 1,
                   std::make_shared<spdlog::sinks::null_sink_mt>());
  return ChooseGatewayThreads(options, cores, log);
}

TEST(GatewayThreads, TheDefaultFollowsTheCores) {
  EXPECT_EQ(Choose({}, 1), 1U);
  EXPECT_EQ(Choose({}, 2), 1U);
  EXPECT_EQ(Choose({}, 4), 2U);
  EXPECT_EQ(Choose({}, 8), 4U);
  EXPECT_EQ(Choose({}, 96), 4U);
}

TEST(GatewayThreads, ASmallNodeGetsFewer) {
  ServerOptions options;
  options.gateway_threads = 6;
  EXPECT_EQ(Choose(options, 1), 6U);
  options.memory = memory::MakePlan({.budget = 512 << 20}, 0);
  EXPECT_EQ(Choose(options, 1), 4U);
  options.service.max_connections = 20;
  EXPECT_EQ(Choose(options, 1), 1U);
}

}  // namespace
}  // namespace quorate::server::gateway_threads_test
