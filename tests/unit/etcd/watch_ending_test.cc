// A watch of the etcd API ends only for a reason, and then tells its client where to resume.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "src/etcd_api/watch/staleness.h"
#include "tests/unit/etcd/fake_watch_port.h"

namespace quorate::etcd_api::watch_ending_test {
namespace {

using fake_watch_port::Creation;
using fake_watch_port::Port;
using std::chrono::milliseconds;
using std::chrono::seconds;
using watch::Clock;

constexpr const char* kNoLeader = "etcdserver: no leader";

std::string Ending(const Port& port) {
  return port.call->status.value_or(Status{}).message;
}

// Ticks as the service does, while the source's data gets older.
void Age(Port& port, Clock::time_point& now, milliseconds time, bool lost_leader) {
  for (const Clock::time_point end = now + time; now < end;) {
    port.stream->OnTick(now += milliseconds(200), lost_leader);
  }
}

TEST(EtcdWatchEnding, OnlyAStreamThatRequiresALeaderEndsWithoutOne) {
  for (const bool requires_leader : {false, true}) {
    Port port(requires_leader);
    Clock::time_point now = port.source->fresh = Clock::now();
    Age(port, now, watch::kLeaderBound, /*lost_leader=*/true);
    EXPECT_EQ(Ending(port), "");
    Age(port, now, milliseconds(200), /*lost_leader=*/true);
    EXPECT_EQ(Ending(port), requires_leader ? kNoLeader : "");
  }
}

TEST(EtcdWatchEnding, ABusyNodeNeverReportsNoLeader) {
  Port port(/*requires_leader=*/true);
  Clock::time_point now = port.source->fresh = Clock::now();
  Age(port, now, watch::kMaxStallWithLeader, /*lost_leader=*/false);
  EXPECT_EQ(Ending(port), "");
  Age(port, now, milliseconds(200), /*lost_leader=*/false);
  EXPECT_EQ(port.call->status.value_or(Status{}).code, Code::kUnavailable);
  EXPECT_NE(Ending(port), kNoLeader);
}

TEST(EtcdWatchEnding, APauseOfTheProcessDoesNotCountTowardsTheBound) {
  Port port;
  port.node.serializable = ParseLevel("bounded:1s").value();
  const Clock::time_point fresh = Clock::now();
  watch::StalenessCheck check(port.node, /*requires_leader=*/false, fresh);
  Clock::time_point now = fresh + seconds(60);
  for (int tick = 0; tick < 4; ++tick) {
    EXPECT_TRUE(check.Check(now += milliseconds(200), fresh, /*lost_leader=*/false));
  }
  EXPECT_FALSE(check.Check(now + milliseconds(200), fresh, /*lost_leader=*/false));
}

TEST(EtcdWatchEnding, CompactionBeforeAFutureStartDoesNotCancelIt) {
  Port port;
  port.Send(Creation("a", "", 20));
  port.Send(Creation("a"));
  port.Told();
  port.source->Put({"a"});
  port.source->floor = port.source->Put({"a"});
  EXPECT_EQ(port.Told(), "1@10 canceled 14;");
  port.source->revision = 18;
  port.source->Put({"a"});
  EXPECT_EQ(port.Told(), "0@20 +a;");
}

TEST(EtcdWatchEnding, ADrainedStreamReportsTheNewestRevisionToQuietWatches) {
  Port port;
  for (const auto& request : {Creation("quiet"), Creation("busy"), Creation("busy", "", 99)}) {
    port.Send(request);
  }
  port.Told();
  port.source->Put({"other"});
  port.source->Put({"busy"});
  port.stream->Drain();
  EXPECT_EQ(port.Told(), "1@14 +busy;0@14;");
  EXPECT_EQ(Ending(port), "etcdserver: server stopped");
}

// Stops a stream with one watch that was created at revision 10, while the newest revision is 14.
std::string ToldAtStop(Port& port, const pb::WatchRequest& creation) {
  port.Send(creation);
  port.Told();
  port.source->Put({"other"});
  port.source->Put({"other"});
  port.stream->Drain();
  std::string told = port.Told();
  EXPECT_EQ(Ending(port), "etcdserver: server stopped");
  return told;
}

TEST(EtcdWatchEnding, AWatchAboveTheFloorGetsTheLastProgressOnlyOnRequest) {
  for (const bool requested : {false, true}) {
    Port port;
    port.node.expected_floor = 10;
    pb::WatchRequest creation = Creation("a");
    creation.mutable_create_request()->set_progress_notify(requested);
    EXPECT_EQ(ToldAtStop(port, creation), requested ? "0@14;" : "");
  }
}

TEST(EtcdWatchEnding, AWatchWithoutAStartResumesAtTheRevisionOfItsCreation) {
  for (const std::uint64_t start : {0U, 11U}) {
    Port port;
    port.node.expected_floor = 11;
    EXPECT_EQ(ToldAtStop(port, Creation("a", "", start)), start == 0 ? "0@14;" : "");
  }
}

TEST(EtcdWatchEnding, AnAnsweredProgressRequestReplacesTheLastProgress) {
  Port port;
  port.node.expected_floor = 12;
  port.Send(Creation("a"));
  port.Told();
  port.source->Put({"other"});
  port.Send(fake_watch_port::Progress());
  EXPECT_EQ(port.Told(), "-1@12;");
  EXPECT_EQ(ToldAtStop(port, Creation("b")), "");
}

TEST(EtcdWatchEnding, AWatchBelowTheExpectedOrTheRequestedFloorGetsTheLastProgress) {
  const auto told = [](std::uint64_t expected_floor, std::uint64_t requested_floor) {
    Port port;
    port.node.expected_floor = expected_floor;
    port.node.requested_floor = [requested_floor] { return requested_floor; };
    return ToldAtStop(port, Creation("a"));
  };
  EXPECT_EQ(told(10, 10), "");
  EXPECT_EQ(told(11, 10), "0@14;");
  EXPECT_EQ(told(10, 11), "0@14;");
}

TEST(EtcdWatchEnding, TheLastProgressDoesNotPassUnsentEvents) {
  Port port;
  port.Send(Creation("a"));
  port.Told();
  port.call->SetWritable(false);
  port.source->Put({"a"});
  port.source->Put({"other"});
  port.stream->Drain();
  EXPECT_EQ(port.Told(), "");
  port.stream->Stop();
  EXPECT_EQ(port.Told(), "0@11;");
}

}  // namespace
}  // namespace quorate::etcd_api::watch_ending_test
