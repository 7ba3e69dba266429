// Which rejections stop a run, and which of its writes they stop.
#include "src/server/protocol/write_runs.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>

#include "client/proto/wire.pb.h"
#include "client/proto/write_stream.h"
#include "src/server/protocol/errors.h"

namespace quorate::server::write_runs_test {
namespace {

class RunsOfAConnection : public ::testing::Test {
 protected:
  RunPosition Start(std::size_t stream = 1) { return runs_.Join(wire::FlagsOfWrite(stream, true)); }
  RunPosition Next(std::size_t stream = 1) { return runs_.Join(wire::FlagsOfWrite(stream, false)); }
  static void Reject(const RunPosition& write, wire::Code code = wire::OVERLOADED) {
    write.OnRejected(MakeError(code, "rejected"));
  }

  WriteRuns runs_;
};

TEST_F(RunsOfAConnection, AWriteWithoutAStreamHasNoRun) {
  const RunPosition first = runs_.Join(0);
  Reject(first);
  EXPECT_FALSE(first);
  EXPECT_FALSE(runs_.Join(wire::kFlagStartsRun).stopped());
}

TEST_F(RunsOfAConnection, ARejectionStopsOnlyTheLaterWritesOfItsRun) {
  const RunPosition earlier = Start();
  const RunPosition rejected = Next();
  const RunPosition queued = Next();
  Reject(rejected, wire::FROZEN);
  EXPECT_TRUE(Next().stopped());
  EXPECT_FALSE(Next(wire::kMaxWriteStream).stopped());
  EXPECT_FALSE(Start().stopped());
  EXPECT_TRUE(earlier.EnterLog(1));
  EXPECT_FALSE(queued.EnterLog(1)) << "although the stream has a new run";
  EXPECT_EQ(queued.RunError().code(), wire::FROZEN);
}

TEST_F(RunsOfAConnection, TheEarliestRejectionCounts) {
  const RunPosition first = Start();
  const RunPosition second = Next();
  const RunPosition third = Next();
  Reject(third);
  EXPECT_FALSE(second.stopped());
  Reject(first, wire::DISK_FULL);
  Reject(second);
  EXPECT_TRUE(second.stopped());
  EXPECT_EQ(third.RunError().code(), wire::DISK_FULL);
}

TEST_F(RunsOfAConnection, AFinalErrorStopsNothing) {
  for (const wire::Code code : {wire::COMPARE_FAILED, wire::DENIED, wire::INVALID, wire::TOO_MANY,
                                wire::COMPACTED, wire::NOT_NOW, wire::SESSION_EXPIRED}) {
    Reject(Start(), code);
    EXPECT_FALSE(Next().stopped()) << code;
  }
}

TEST_F(RunsOfAConnection, TheWritesBehindAnUnknownOutcomeAreNotExecuted) {
  Reject(Start(), wire::DEADLINE);
  const RunPosition next = Next();
  ASSERT_TRUE(next.stopped());
  EXPECT_EQ(next.RunError().code(), wire::SUPERSEDED);
}

TEST_F(RunsOfAConnection, ARunEndsWithItsTerm) {
  const RunPosition first = Start();
  const RunPosition second = Next();
  EXPECT_TRUE(second.EnterLog(3));
  EXPECT_TRUE(first.passed());
  EXPECT_FALSE(second.passed());
  EXPECT_FALSE(Next().EnterLog(5));
  EXPECT_TRUE(Start().EnterLog(5));
}

}  // namespace
}  // namespace quorate::server::write_runs_test
