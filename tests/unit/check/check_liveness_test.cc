// Tests the checker that requires watchers to catch up while a majority is healthy.
#include <string>

#include "tests/unit/check/history_builder.h"

namespace quorate::check::check_liveness_test {
namespace {

constexpr Time kOneSecond = 1'000'000;

// One change at index 3 is acknowledged at time 0.
class Followed : public HistoryBuilder {
 public:
  Followed() : HistoryBuilder("watch") { Write(0, 0, 7, 3); }

  Followed& Position(Time at, int after, int through, const std::string& changes = "") {
    Op("follow", at, at, "ok",
       R"(,"value":)" + std::to_string(after) + R"(,"result":[)" + changes +
           R"(],"certificate":{"index":)" + std::to_string(through) + "}");
    return *this;
  }
  Followed& StuckAt(Time at) { return Position(at, 2, 2); }
  // The reader of an event stream, which is always the same client.
  Followed& StuckAtNode(int node, int from, int to) {
    Line(R"({"op":)" + std::to_string(1000 + to) + R"(,"client":99,"f":"follow","type":"ok")" +
         R"(,"port":"http","stays":true,"value":2,"result":[],"certificate":{"index":2},"node":)" +
         std::to_string(node) + R"(,"invoked":)" + std::to_string(from * kOneSecond) +
         R"(,"returned":)" + std::to_string(to * kOneSecond) + "}");
    return *this;
  }
  // A strong read is served in each of these seconds.
  Followed& Served(int first, int last) {
    for (int second = first; second <= last; ++second) {
      Read("strong", second * kOneSecond, second * kOneSecond, "7", 3, 3);
    }
    return *this;
  }
  // `site` holds further JSON members and starts with a comma.
  Followed& Cut(int first, int last, const std::string& site = "") {
    Line(R"({"fault":"cut-clients","id":2,"nodes":[1,2,3],"at":)" +
         std::to_string(first * kOneSecond) + R"(,"until":)" + std::to_string(last * kOneSecond) +
         site + "}");
    return *this;
  }
  Followed& PartitionUntil(int second) {
    Line(R"({"fault":"halves","id":1,"at":0,"nodes":[1],"until":)" +
         std::to_string(second * kOneSecond) + "}");
    return *this;
  }
};

TEST(Liveness, AWatcherCatchesUpWithinTenSeconds) {
  ExpectValid(Followed().StuckAt(10 * kOneSecond).Position(20 * kOneSecond, 2, 3, R"([3,"k",7])"));
  ExpectViolation(Followed().StuckAt(10 * kOneSecond + 1), "liveness",
                  "was still at index 2 (follow #2) 10.00 s after write #1 was acknowledged");
}

TEST(Liveness, APartitionIsNoExcuseWhileOtherClientsAreServed) {
  const auto cut = [] { return Followed().PartitionUntil(30); };
  ExpectViolation(cut().Served(1, 11).StuckAt(11 * kOneSecond), "liveness", "11.00 s after");
  ExpectValid(cut().StuckAt(25 * kOneSecond));
  ExpectValid(cut().Served(1, 8).Served(12, 20).StuckAt(25 * kOneSecond));
  ExpectValid(cut().Served(12, 25).StuckAt(22 * kOneSecond));
  ExpectViolation(cut().Served(12, 25).StuckAt(23 * kOneSecond), "liveness", "23.00 s after");
}

TEST(Liveness, ACutExcusesOnlyTheWatchersAtItsSite) {
  // The watcher is client 2.
  const auto stuck = [] { return Followed().StuckAt(25 * kOneSecond).Served(1, 25); };
  ExpectValid(stuck().Cut(0, 30));
  ExpectValid(stuck().Cut(0, 30, R"(,"site":0,"sites":2)"));
  ExpectViolation(stuck().Cut(0, 30, R"(,"site":1,"sites":2)"), "liveness", "client 2");
  ExpectViolation(stuck().Cut(0, 30, R"(,"site":0,"sites":3)"), "liveness", "client 2");
}

TEST(Liveness, ACutExcusesNoLongTimeBeforeOrAfterIt) {
  const auto stuck = [] { return Followed().StuckAt(25 * kOneSecond).Served(1, 25); };
  ExpectValid(stuck().Cut(10, 15));
  ExpectValid(stuck().Cut(16, 17).Cut(5, 6));
  ExpectViolation(stuck().Cut(11, 15), "liveness", "25.00 s after");
  ExpectViolation(stuck().Cut(10, 14), "liveness", "25.00 s after");
  ExpectViolation(stuck().Cut(17, 18).Cut(5, 6), "liveness", "25.00 s after");
}

TEST(Liveness, AStrandedWatcherIsFoundEvenIfAllClientsAreStranded) {
  ExpectValid(Followed().PartitionUntil(5).StuckAt(20 * kOneSecond));
  ExpectViolation(Followed().PartitionUntil(5).StuckAt(21 * kOneSecond), "liveness", "21.00 s");
}

TEST(Liveness, AStreamIsExcusedOnlyWhileAFaultAffectsItsNode) {
  const auto cut = [] { return Followed().PartitionUntil(12).Served(1, 30); };
  ExpectValid(cut().StuckAtNode(1, 0, 22));
  ExpectViolation(cut().StuckAtNode(1, 0, 23), "liveness", "through the HTTP port of node 1");
  ExpectViolation(cut().StuckAtNode(2, 0, 12), "liveness", "through the HTTP port of node 2");
}

TEST(Liveness, AStreamThatMovesHasTheLimitFromThen) {
  const auto left = [] { return Followed().PartitionUntil(30).Served(1, 30).StuckAtNode(1, 0, 9); };
  ExpectValid(left().StuckAtNode(2, 9, 19));
  ExpectViolation(left().StuckAtNode(2, 9, 15).StuckAtNode(3, 15, 20), "liveness", "20.00 s after");
}

TEST(Liveness, APositionDoesNotCountWithoutItsChanges) {
  ExpectViolation(Followed().Position(kOneSecond, 2, 3), "watch", "did not receive k = 7");
}

TEST(Liveness, AnObserverFollowsTheCampaigns) {
  const auto at = [](int index) {
    return HistoryBuilder("election")
        .Op("campaign", 0, 0, "ok", R"(,"value":"c","result":3,"revision":3)")
        .Op("write", 0, 0, "ok", R"(,"value":3,"revision":4)")
        .Op("follow", 0, 11 * kOneSecond, "ok",
            R"(,"certificate":{"index":)" + std::to_string(index) + "}");
  };
  ExpectValid(at(3));
  ExpectViolation(at(0), "liveness", "after campaign #1");
}

}  // namespace
}  // namespace quorate::check::check_liveness_test
