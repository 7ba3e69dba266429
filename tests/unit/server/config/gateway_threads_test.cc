// The number of threads for the HTTP and etcd ports.
#include "src/server/config/gateway_threads.h"

#include <gtest/gtest.h>
#include <spdlog/sinks/null_sink.h>

#include <cstdint>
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

ServerOptions WithMebibytes(std::uint64_t budget) {
  ServerOptions options;
  options.memory = memory::MakePlan({.budget = budget << 20}, 0);
  return options;
}

TEST(GatewayThreads, TheDefaultFollowsTheCores) {
  const ServerOptions options = WithMebibytes(8'192);
  EXPECT_EQ(Choose(options, 1), 1U);
  EXPECT_EQ(Choose(options, 2), 1U);
  EXPECT_EQ(Choose(options, 4), 2U);
  EXPECT_EQ(Choose(options, 8), 4U);
  EXPECT_EQ(Choose(options, 96), 4U);
}

TEST(GatewayThreads, TheDefaultLeavesEachThreadRoomForManyUsers) {
  EXPECT_EQ(Choose(WithMebibytes(512), 8), 1U);
  EXPECT_EQ(Choose(WithMebibytes(1'536), 8), 2U);
  ServerOptions options = WithMebibytes(3'072);
  EXPECT_EQ(Choose(options, 8), 4U);
  options.service.max_connections = 1'024;
  EXPECT_EQ(Choose(options, 8), 1U);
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
