// A descending scan goes only to nodes whose handshakes announce such scans.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "tests/support/client_test_util.h"

namespace quorate::client_descending_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::Answer;
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;
using testing::MakeHint;
using testing::Success;

constexpr std::uint32_t kAscendingOnly = 2;

// The client's only endpoint is node 1, which leads. Only node 3 is upgraded.
class MixedReleases : public ::testing::Test {
 protected:
  void TearDown() override { EXPECT_EQ(first_.requests() + second_.requests(), 0); }
  Result<ScanPage> Scan(ScanOptions options) {
    return client_.Scan(Range::All(), options.Descending());
  }

  FakeNode third_{{.id = 3}, Answer(Success(3, 5))};
  FakeNode second_{{.id = 2, .scan_version = kAscendingOnly}, Answer(Success(2, 5))};
  FakeNode first_{{.id = 1,
                   .leader = MakeHint(1, ""),
                   .members = {MakeHint(2, second_.address()), MakeHint(3, third_.address())},
                   .scan_version = kAscendingOnly},
                  Answer(Success(1, 5))};
  Client client_{testing::At({first_.address()}).Timeout(60s)};
};

TEST_F(MixedReleases, EachLevelFindsTheUpgradedNode) {
  for (const Level& level : {kStrong, kEventual, StaleBy(1s).Else(OnUnmet::kRefuse), AsOf(5)}) {
    EXPECT_EQ(Scan({.level = level}).value().certificate.node, 3U);
  }
}

TEST_F(MixedReleases, NeitherARaceNorAHintLeadsToAnOldNode) {
  third_.SetScript([this](FakeSession& session, const FakeRequest& request) {
    if (third_.requests() == 1) return session.Refuse(request, wire::NO_LEADER, MakeHint(1, ""));
    session.After(300ms, [request](FakeSession& later) { later.Reply(request, Success(3, 5)); });
  });
  EXPECT_EQ(Scan({.level = kStrong}).value().certificate.node, 3U);
}

TEST_F(MixedReleases, TheScanFailsAtOnceWithoutAnUpgradedNode) {
  const testing::Stopwatch watch;
  EXPECT_EQ(Scan({.node = 2}).error().code, ErrorCode::kUnsupported);
  third_.Stop();
  for (const Level& level : {kStrong, kEventual}) {
    const Error error = Scan({.level = level}).error();
    EXPECT_EQ(error.code, ErrorCode::kUnsupported);
    EXPECT_EQ(error.error_class, ErrorClass::kFinal);
  }
  EXPECT_LT(watch.elapsed(), testing::UpperLimit(50ms));
}

}  // namespace
}  // namespace quorate::client_descending_test
