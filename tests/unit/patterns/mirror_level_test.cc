// Mirrors that load at a weak level, and reads of a copy with a staleness bound.
#include <chrono>
#include <format>
#include <future>
#include <string>

#include "tests/support/fake_node.h"
#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::mirror_level_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using testing::FakeNode;
using testing::FakeRequest;
using testing::FakeSession;

std::string Shown(const Result<std::optional<Item>>& read) {
  if (!read) return std::string(ToString(read.error().code));
  return *read ? (*read)->value : "absent";
}

// The error that all three reads report, or "OK". Outcomes that differ are listed.
std::string OutcomeOfReads(const Mirror& mirror, std::chrono::milliseconds max_age) {
  const auto code = [](const auto& read) {
    return std::string(read ? "OK" : ToString(read.error().code));
  };
  const std::string one = code(mirror.Read("a", max_age));
  const std::string all = code(mirror.ReadAll(max_age));
  const std::string count = code(mirror.Count(max_age));
  return one == all && one == count ? one : std::format("{}, {}, {}", one, all, count);
}

TEST(MirrorLevel, LoadsWithoutAQuorumAndReportsItsAge) {
  testing::Cluster cluster({.nodes = 3});
  const Range range = Range::Prefix("flags/");
  const Token on = cluster.client().Put("flags/a", "on").value().token;
  const std::uint64_t survivor = cluster.Leader() % 3 + 1;
  ASSERT_TRUE(cluster.client().Get("flags/a", {.node = survivor}));
  for (const std::uint64_t other : {survivor % 3 + 1, (survivor + 1) % 3 + 1}) cluster.Kill(other);
  // Real time: the sleep sets a lower bound on the age, and a busy machine only adds to the age.
  std::this_thread::sleep_for(300ms);

  Client client(cluster.client_options());
  const Mirror strong = client.Mirror(range);
  for (const Level& level :
       {kEventual, StaleBy(1h), AtLeast(on), AsOf(on), StaleBy(1ms).Else(OnUnmet::kServeAnyway)}) {
    SCOPED_TRACE(ToString(level));
    const Mirror mirror = client.Mirror(range, {.level = level});
    ASSERT_TRUE(mirror.Wait(kPatience));
    EXPECT_GE(mirror.Age().value_or(1h), 200ms);
    EXPECT_EQ(Shown(mirror.Read("flags/a", kWaitForever)), "on");
    EXPECT_EQ(Shown(mirror.Read("flags/b", kWaitForever)), "absent");
    EXPECT_EQ(Shown(mirror.Read("flags/a", 200ms)), "STALE");
    EXPECT_EQ(Shown(mirror.Read("flags/b", 200ms)), "STALE");
  }
  EXPECT_EQ(Shown(strong.Read("flags/a", kWaitForever)), "NOT_CAUGHT_UP");

  const Mirror mirror = client.Mirror(range, {.level = kEventual});
  ASSERT_TRUE(mirror.Wait(kPatience));
  EXPECT_EQ(Shown(mirror.Read("flags/a", 1h)), "on");
  cluster.Restart(survivor % 3 + 1);
  const Token off = RetryUntilFinal([&](auto timeout) {
                      return client.Put("flags/a", "off", {.timeout = timeout});
                    })->token;
  for (const Mirror& one : {mirror, strong}) {
    ASSERT_TRUE(one.WaitFor(off, kPatience));
    EXPECT_EQ(Shown(one.Read("flags/a", kWaitForever)), "off");
  }
}

// Answers scans at index 100, and never answers a watch.
testing::Script ScansWith(std::optional<std::uint64_t> age_us, std::uint64_t lag = 0) {
  return [=](FakeSession& session, const FakeRequest& request) {
    if (request.type != wire::FrameType::kScan) return;
    wire::ReplyHeader header = testing::Success(1, 100);
    wire::Certificate& certificate = *header.mutable_certificate();
    certificate.set_basis(wire::ANCHOR);
    certificate.set_lag(lag);
    age_us ? certificate.set_age_us(*age_us) : certificate.clear_age_us();
    session.Reply(request, header);
  };
}

TEST(MirrorLevel, TheLoadHasTheAgeOfItsCertificate) {
  const FakeNode node({}, ScansWith(3'600'000'000));
  Client client({.endpoints = {node.address()}});
  const Mirror mirror = client.Mirror(Range::Prefix("a"), {.level = kEventual});
  ASSERT_TRUE(mirror.Wait(kPatience));
  EXPECT_GE(mirror.Age().value(), 1h);
  EXPECT_NE(mirror.Trouble(), "");
  EXPECT_GE(mirror.Read("a", 59min).error().age.value(), 1h);
  EXPECT_EQ(Shown(mirror.Read("a", std::chrono::milliseconds::min())), "STALE");
  EXPECT_EQ(Shown(mirror.Read("a", 2h)), "absent");
  EXPECT_EQ(OutcomeOfReads(mirror, 59min), "STALE");
  EXPECT_TRUE(mirror.ReadAll(2h).value().empty());
  EXPECT_EQ(mirror.Count(2h).value(), 0U);
  for (const char* key : {"", "b"}) EXPECT_EQ(Shown(mirror.Read(key, 2h)), "INVALID");
}

TEST(MirrorLevel, ALoadWithoutABoundOrWithALagHasNoAge) {
  for (const testing::Script& script : {ScansWith(std::nullopt), ScansWith(0, 5)}) {
    const FakeNode node({}, script);
    Client client({.endpoints = {node.address()}});
    const Mirror mirror = client.Mirror(Range::All(), {.level = kEventual});
    ASSERT_TRUE(mirror.Wait(kPatience));
    EXPECT_FALSE(mirror.Age());
    EXPECT_EQ(OutcomeOfReads(mirror, 24h), "STALE");
    EXPECT_EQ(OutcomeOfReads(mirror, kWaitForever), "OK");
    EXPECT_EQ(Shown(mirror.Read("a", kWaitForever)), "absent");
  }
}

// Returns what the second scan of a mirror asks for, after its first watch has failed.
wire::Freshness ReloadAfter(wire::Code code, std::uint64_t have, const Level& level) {
  std::promise<wire::Freshness> asked;
  int scans = 0;
  const FakeNode node({}, [&](FakeSession& session, const FakeRequest& request) {
    if (request.type == wire::FrameType::kScan) {
      if (++scans == 1) session.Reply(request, testing::Success(1, 100));
      if (scans == 2) asked.set_value(request.scan().freshness());
      return;
    }
    wire::ReplyHeader header;
    header.mutable_error()->set_code(code);
    header.mutable_error()->set_have(have);
    session.Reply(request, header);
  });
  Client client({.endpoints = {node.address()}});
  const Mirror mirror = client.Mirror(Range::All(), {.level = level});
  return asked.get_future().get();
}

TEST(MirrorLevel, AReloadPassesBothTheCopyAndTheCompaction) {
  for (const Level& level : {kEventual, StaleBy(1h), AsOf(100), AtLeast({.index = 7}),
                             kStrong.Else(OnUnmet::kServeAnyway)}) {
    for (const std::uint64_t have : {0, 150}) {
      const wire::Freshness asked = ReloadAfter(wire::COMPACTED, have, level);
      EXPECT_EQ(asked.token().index(), have == 0 ? 100 : have) << ToString(level);
      EXPECT_FALSE(asked.has_max_age_us() || asked.has_as_of() || asked.on_unmet() != 0);
    }
  }
}

TEST(MirrorLevel, OnlyAQuorumMovesTheCopyToAnotherHistory) {
  for (const wire::Code code : {wire::DIVERGED, wire::FUTURE_TOKEN}) {
    const wire::Freshness asked = ReloadAfter(code, 0, AtLeast({.index = 7}));
    EXPECT_TRUE(asked.has_max_age_us() && asked.max_age_us() == 0);
    EXPECT_EQ(asked.token().index(), 0U);
  }
}

TEST(MirrorLevel, ReportsALevelThatCannotBeMet) {
  const FakeNode node({}, [](FakeSession& session, const FakeRequest& request) {
    session.Refuse(request, wire::COMPACTED);
  });
  Client client({.endpoints = {node.address()}});
  for (const auto& [level, code] :
       {std::pair(StaleBy(-1s), "INVALID"), std::pair(AsOf(1), "COMPACTED")}) {
    const Mirror mirror = client.Mirror(Range::All(), {.level = level});
    EXPECT_EQ(ToString(mirror.WaitFor({}, kWaitForever).error().code), code);
    EXPECT_EQ(OutcomeOfReads(mirror, kWaitForever), code);
  }
}

TEST(MirrorLevel, EveryReadFailsUntilTheMirrorHasLoaded) {
  const FakeNode node({}, [](FakeSession& /*session*/, const FakeRequest& /*request*/) {});
  Client client({.endpoints = {node.address()}});
  const Mirror mirror = client.Mirror(Range::All());
  const std::chrono::milliseconds bounds[] = {0ms, 1h, kWaitForever};
  for (const auto bound : bounds) EXPECT_EQ(OutcomeOfReads(mirror, bound), "NOT_CAUGHT_UP");
  mirror.StopAndWait();
  for (const auto bound : bounds) EXPECT_EQ(OutcomeOfReads(mirror, bound), "CLOSED");
}

}  // namespace
}  // namespace quorate::patterns::mirror_level_test
