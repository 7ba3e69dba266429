// The division of the open file limit, and the mistakes that a node detects at startup.
#include <gtest/gtest.h>
#include <spdlog/sinks/null_sink.h>

#include <memory>

#include "src/server/config/descriptor_plan.h"
#include "src/server/config/options.h"
#include "src/server/startup/mistakes.h"
#include "src/server/util/logger.h"

namespace quorate::server::startup_checks_test {
namespace {

ServerOptions Fitted(std::size_t descriptors) {
  const Logger log(LogFormat::kText, spdlog::level::info, 1,
                   std::make_shared<spdlog::sinks::null_sink_mt>());
  ServerOptions options;
  FitToFileLimit(descriptors, options, log);
  return options;
}

TEST(DescriptorPlan, ConnectionsLeaveRoomForTwoDatabasesAndThePeers) {
  constexpr std::size_t kLogAndPeers = 16;
  for (const std::size_t descriptors : {256U, 1024U, 4096U, 20'000U}) {
    const ServerOptions options = Fitted(descriptors);
    EXPECT_LE(options.service.max_connections + options.max_http_streams +
                  options.http_spare_connections + 2 * options.table_descriptors.guaranteed,
              descriptors)
        << descriptors;
    EXPECT_LT(options.client_descriptors, options.http_descriptors) << "probes come last";
    EXPECT_LE(options.http_descriptors + kLogAndPeers, descriptors);
  }
}

TEST(DescriptorPlan, AHighLimitChangesNothing) {
  const ServerOptions defaults;
  const ServerOptions options = Fitted(1 << 20);
  EXPECT_EQ(options.service.max_connections, defaults.service.max_connections);
  EXPECT_EQ(options.max_http_streams, defaults.max_http_streams);
}

TEST(DescriptorPlan, TheTablesOfLargeDatabasesStayOpen) {
  constexpr std::size_t kTablesPerGigabyte = 200;  // with the smallest memory budget
  EXPECT_GT(Fitted(20'000).table_descriptors.borrow_below, 10 * kTablesPerGigabyte);
  EXPECT_GT(Fitted(524'288).table_descriptors.borrow_below, 100 * kTablesPerGigabyte);
  EXPECT_GT(storage::TableDescriptors::kMaxKept, 100 * kTablesPerGigabyte);
}

TEST(Mistakes, TheInnermostMountDecidesWhetherADirectoryIsTemporary) {
  const char* const mounts =
      "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
      "31 20 8:1 /var/tmp/systemd-private-1-quorate.service-a/tmp /var/tmp rw - ext4 /dev/sda1 rw\n"
      "32 31 8:2 / /var/tmp/disk rw - ext4 /dev/sda2 rw\n";
  EXPECT_TRUE(IsInPrivateTmp("/var/tmp/quorate", mounts));
  EXPECT_FALSE(IsInPrivateTmp("/var/tmp/disk/quorate", mounts));
  EXPECT_FALSE(IsInPrivateTmp("/var/tmpfiles", mounts));
}

}  // namespace
}  // namespace quorate::server::startup_checks_test
