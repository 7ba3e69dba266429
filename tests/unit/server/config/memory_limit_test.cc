// The limits on memory and CPU time in the layouts of cgroup v1 and v2.
#include "src/server/config/memory_limit.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>

namespace quorate::server::memory_limit_test {
namespace {

namespace fs = std::filesystem;

class GroupLimits : public testing::Test {
 protected:
  void TearDown() override { fs::remove_all(root_); }
  void Write(const std::string& file, const auto& limit) const {
    fs::create_directories((root_ / file).parent_path());
    std::ofstream(root_ / file) << limit << "\n";
  }

  const fs::path root_ =
      fs::path(testing::TempDir()) / ("quorate_cgroups_" + std::to_string(::getpid()));
};

TEST_F(GroupLimits, Version1UsesTheOwnGroupAndItsAncestors) {
  const std::string membership = "10:cpu:/other\n4:memory:/slice/a:b.service\n0::/\n";
  Write("memory/memory.limit_in_bytes", 9223372036854771712U);
  Write("memory/other/memory.limit_in_bytes", 1);
  Write("memory/slice/a:b.service/memory.limit_in_bytes", 2000);
  EXPECT_EQ(GroupMemoryLimit(root_, membership), 2000U);
  Write("memory/slice/memory.limit_in_bytes", 1000);
  EXPECT_EQ(GroupMemoryLimit(root_, membership), 1000U);
}

TEST_F(GroupLimits, Version1MayShareAHierarchy) {
  Write("cpu,memory/service/memory.limit_in_bytes", 1000);
  EXPECT_EQ(GroupMemoryLimit(root_, "3:cpu,memory:/service\n"), 1000U);
}

TEST_F(GroupLimits, Version2ThrottlesAtMemoryHigh) {
  Write("slice/service/memory.max", 2000);
  Write("slice/memory.high", 1000);
  EXPECT_EQ(GroupMemoryLimit(root_, "0::/slice/service\n"), 1000U);
}

TEST_F(GroupLimits, AContainerSeesOnlyItsSubtree) {
  Write("memory/memory.limit_in_bytes", 2000);
  Write("memory/service/memory.limit_in_bytes", 1000);
  EXPECT_EQ(GroupMemoryLimit(root_, "4:memory:/docker/c\n"), 2000U);
  EXPECT_EQ(GroupMemoryLimit(root_, "4:memory:/docker/c/service\n"), 1000U);
  Write("memory.max", 500);
  EXPECT_EQ(GroupMemoryLimit(root_, "0::/../..\n"), 500U);
}

TEST_F(GroupLimits, TheCpuQuotaIsRoundedUpToWholeCores) {
  Write("slice/service/cpu.max", "max 100000");
  EXPECT_EQ(GroupCpuLimit(root_, "0::/slice/service\n"), UINT64_MAX);
  Write("slice/cpu.max", "250000 100000");
  EXPECT_EQ(GroupCpuLimit(root_, "0::/slice/service\n"), 3U);

  const std::string membership = "5:cpuset:/\n3:cpu,cpuacct:/service\n";
  Write("cpu,cpuacct/service/cpu.cfs_period_us", 50'000);
  Write("cpu,cpuacct/service/cpu.cfs_quota_us", -1);
  EXPECT_EQ(GroupCpuLimit(root_, membership), UINT64_MAX);
  Write("cpu,cpuacct/service/cpu.cfs_quota_us", 10'000);
  EXPECT_EQ(GroupCpuLimit(root_, membership), 1U);
}

}  // namespace
}  // namespace quorate::server::memory_limit_test
