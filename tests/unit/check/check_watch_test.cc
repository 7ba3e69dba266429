// Tests the watch checker with valid histories and with each kind of violation.
#include <string>

#include "tests/unit/check/history_builder.h"

namespace quorate::check::check_watch_test {
namespace {

class WatchHistoryBuilder : public HistoryBuilder {
 public:
  WatchHistoryBuilder() : HistoryBuilder("watch") {}

  // `delivered` lists [index, key, value] for each change in (`after`, `through`].
  WatchHistoryBuilder& Watch(int after, int through, const std::string& delivered,
                             Time returned = 100, const std::string& certificate = "") {
    Op("watch", returned - 5, returned, "ok",
       R"(,"value":)" + std::to_string(after) + R"(,"result":[)" + delivered +
           R"(],"certificate":{"node":2,"index":)" + std::to_string(through) + certificate + "}");
    return *this;
  }
  WatchHistoryBuilder& Delete(Time invoked, int index, int found = 1) {
    Op("delete", invoked, invoked + 5, "ok",
       R"(,"revision":)" + std::to_string(index) + R"(,"result":)" + std::to_string(found));
    return *this;
  }
  WatchHistoryBuilder& Put(Time invoked, int value, int index, const std::string& more = "") {
    Write(invoked, invoked + 5, value, index, more);
    return *this;
  }
  // A write whose outcome is unknown or `fail`.
  WatchHistoryBuilder& Lost(const std::string& f, const std::string& rest,
                            const std::string& type = "info") {
    Op(f, 0, 5, type, rest);
    return *this;
  }
};

// 7 at index 3, 8 at 5, and gone at 6.
WatchHistoryBuilder Changed() {
  return WatchHistoryBuilder().Put(10, 7, 3).Put(20, 8, 5).Delete(30, 6);
}
const std::string kAll = R"([3,"k",7],[5,"k",8],[6,"k",null])";

TEST(Watch, IsToldOfEachChangeOnceAndInOrder) {
  ExpectValid(Changed().Watch(0, 6, kAll));
  ExpectValid(Changed().Watch(0, 4, R"([3,"k",7])").Watch(4, 9, R"([5,"k",8],[6,"k",null])"));
  ExpectValid(Changed().Watch(3, 4, "").Delete(40, 8, 0).Watch(6, 9, ""));
  ExpectViolation(
      Changed().Watch(0, 6, R"([3,"k",7],[6,"k",null])"), "watch",
      "watch #4 on node 2 did not receive k = 8 at index 5 (write #2), but its page claims to be "
      "complete from 0 to 6");
  ExpectViolation(Changed().Watch(0, 6, R"([3,"k",7],[5,"k",8])"), "watch",
                  "did not receive k = nothing");
  ExpectViolation(Changed().Watch(3, 6, kAll), "watch", "again: it had resumed after index 3");
  ExpectViolation(Changed().Watch(0, 5, kAll), "watch", "its page ends at index 5");
  ExpectViolation(Changed().Watch(0, 6, R"([5,"k",8],[3,"k",7],[6,"k",null])"), "watch",
                  "after a later change");
  ExpectViolation(Changed().Watch(0, 6, R"([3,"k",7],[3,"k",7],[5,"k",8],[6,"k",null])"), "watch",
                  "k = 7 at index 3 twice");
  ExpectViolation(Changed().Watch(0, 6, R"([3,"k",8],[5,"k",8],[6,"k",null])"), "watch",
                  "received k = 8 at index 3");
}

TEST(Watch, IsToldWhatOthersAreTold) {
  const auto unknown = [] { return WatchHistoryBuilder().Lost("write", R"(,"value":7)"); };
  ExpectValid(unknown().Watch(0, 9, ""));
  ExpectValid(unknown().Watch(0, 9, R"([3,"k",7])").Watch(2, 3, R"([3,"k",7])").Watch(3, 9, ""));
  ExpectViolation(unknown().Watch(0, 9, R"([3,"k",7])").Watch(0, 9, ""), "watch",
                  "did not receive k = 7 at index 3 (watch #2 on node 2)");
}

TEST(Watch, IsToldOfNothingThatNobodyDid) {
  ExpectViolation(Changed().Watch(0, 9, kAll + R"(,[8,"k",1])"), "watch",
                  "which no client had written");
  ExpectViolation(Changed().Watch(0, 9, kAll + R"(,[8,"k",7])"), "watch", "at another index too");
  ExpectViolation(Changed().Watch(0, 9, kAll + R"(,[8,"j",7])"), "watch",
                  "which no client had written");
  ExpectViolation(
      WatchHistoryBuilder().Lost("write", R"(,"value":1)", "fail").Watch(0, 9, R"([8,"k",1])"),
      "watch", "was reported as not executed");
  ExpectViolation(
      WatchHistoryBuilder().Lost("write", R"(,"value":1)").Watch(0, 9, R"([8,"k",1],[9,"k",1])"),
      "watch", "at another index too");
  const std::string gone = R"([3,"k",7],[5,"k",null])";
  ExpectViolation(WatchHistoryBuilder().Put(10, 7, 3).Watch(0, 9, gone), "watch",
                  "but no client deleted it");
  ExpectValid(WatchHistoryBuilder().Put(10, 7, 3, R"(,"ttl_us":20)").Watch(0, 9, gone));
  ExpectValid(WatchHistoryBuilder().Put(10, 7, 3).Lost("delete", "").Watch(0, 9, gone));
}

TEST(Watch, SaysHowOldItsKnowledgeIs) {
  // Index 6 was seen at time 35. This page was requested at 95 and held for 10.
  const auto watch = [](const std::string& age) {
    return Changed().Watch(0, 5, R"([3,"k",7],[5,"k",8])", 100,
                           R"(,"waited_us":10,"age_us":)" + age);
  };
  ExpectValid(watch("70"));
  ExpectViolation(
      watch("69"), "watch",
      "waited for 10 µs and then claimed a staleness of at most 69 µs, but missed index 6, "
      "shown 1 µs before that");
  // The wait is unreliable only on a node whose boot clock has a fault.
  const auto fault = [](const std::string& node) {
    return R"({"fault":"boot-rate","id":1,"at":90,"until":99,"nodes":[)" + node + "]}";
  };
  ExpectValid(watch("60").Line(fault("2")));
  ExpectViolation(watch("59").Line(fault("2")), "watch", "missed index 6");
  ExpectViolation(watch("69").Line(fault("3")), "watch", "missed index 6");
}

TEST(Watch, ReadsShowWhatTheChangesMake) {
  const auto scan = [](const std::string& result, int index) {
    return R"({"op":90,"client":9,"f":"read","invoked":50,"returned":60,"type":"ok","level":"strong","result":)" +
           result + R"(,"certificate":{"index":)" + std::to_string(index) + "}}";
  };
  ExpectValid(Changed().Read("strong", 50, 60, "null", 0, 6));
  ExpectValid(Changed().Read("eventual", 50, 60, "8", 5, 5));
  ExpectViolation(Changed().Read("eventual", 50, 60, "7", 3, 5), "eventual",
                  "found 7 in k, but the changes up to that index leave 8");
  ExpectValid(Changed().Line(scan("{}", 6)));
  ExpectViolation(Changed().Line(scan(R"({"k":8})", 6)), "strong", "leave nothing");
  ExpectViolation(Changed().Put(40, 9, 7).Line(scan("{}", 7)), "strong", "found nothing in k");
  // A write with an unknown outcome may be visible until a watch reports the change that replaced
  // it.
  const auto unknown = [] {
    return WatchHistoryBuilder().Lost("write", R"(,"value":1)").Put(10, 7, 3);
  };
  ExpectValid(unknown().Read("strong", 50, 60, "1", 4, 4));
  ExpectViolation(
      unknown().Watch(0, 4, R"([2,"k",1],[3,"k",7])").Read("strong", 150, 160, "1", 2, 4), "strong",
      "found 1 in k");
}

}  // namespace
}  // namespace quorate::check::check_watch_test
