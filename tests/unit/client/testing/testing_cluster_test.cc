// quorate::testing::Cluster, with real servers.
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>

#include "quorate/testing.h"

namespace quorate::testing::testing_cluster_test {
namespace {

// Gives each test its own TMPDIR, which must be empty afterwards.
class TestingCluster : public ::testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directories(temporary_);
    ::setenv("TMPDIR", temporary_.c_str(), 1);
  }
  void TearDown() override {
    ::setenv("TMPDIR", temporary_.parent_path().c_str(), 1);
    EXPECT_TRUE(std::filesystem::is_empty(temporary_));
    std::filesystem::remove_all(temporary_);
  }

  static std::string FailureOf(const ClusterOptions& options) {
    try {
      const Cluster cluster(options);
    } catch (const std::runtime_error& error) {
      return error.what();
    }
    return "no failure";
  }

  const std::filesystem::path temporary_ =
      std::filesystem::temp_directory_path() / ("quorate-fixture-" + std::to_string(::getpid()));
};

TEST_F(TestingCluster, SurvivesTheLossOfTheLeader) {
  Cluster cluster({.nodes = 3});
  const auto http = cluster.http_addresses();
  EXPECT_EQ(std::set(http.begin(), http.end()).size(), 3U);
  ASSERT_TRUE(cluster.client().Put("k", "1"));
  const std::uint64_t first = cluster.KillLeader();
  ASSERT_TRUE(cluster.client().Put("k", "2"));
  const std::uint64_t second = cluster.KillLeader();
  EXPECT_NE(first, second);
  EXPECT_THROW(cluster.Leader(), std::runtime_error);
  cluster.Restart(first);
  const auto got = cluster.client().Get("k");
  ASSERT_TRUE(got) << ToString(got.error());
  EXPECT_EQ(got->value, "2");
  EXPECT_THROW(cluster.Kill(4), std::runtime_error);
}

TEST_F(TestingCluster, OutlivesItsThreadAndIgnoresTheVariablesOfARealNode) {
  ::setenv("QUORATE_JOIN", "127.0.0.1:1", 1);
  std::optional<Cluster> created;
  std::thread([&] { created.emplace(ClusterOptions{.flags = {"--cache-bytes", "1MiB"}}); }).join();
  ::unsetenv("QUORATE_JOIN");
  if (!created) FAIL();
  Cluster& cluster = *created;
  Cluster other;
  ASSERT_TRUE(cluster.client().Put("k", "v"));
  cluster.Restart(1);
  EXPECT_EQ(cluster.client().Get("k").value().value, "v");
  EXPECT_FALSE(other.client().Get("k").value().found);
  EXPECT_NE(cluster.Log(1).find("serving"), std::string::npos);
}

TEST_F(TestingCluster, ExplainsWhyItCannotStart) {
  EXPECT_NE(
      FailureOf({.nodes = 3, .flags = {"--no-such-flag"}}).find("unknown flag --no-such-flag"),
      std::string::npos);
  EXPECT_NE(FailureOf({.quorated = "/no/such/program"}).find("not an executable file"),
            std::string::npos);
  EXPECT_NE(FailureOf({.nodes = 0}).find("1 to 7"), std::string::npos);
}

}  // namespace
}  // namespace quorate::testing::testing_cluster_test
