// Tests the checkers of locks and elections: fairness, handover, fencing and observers.
#include <string>

#include "tests/unit/check/history_builder.h"

namespace quorate::check::check_holders_test {
namespace {

constexpr Time kSecond = 1'000'000;

std::string Field(const std::string& name, Time value) {
  return ",\"" + name + "\":" + std::to_string(value);
}

// Operation N belongs to client N % 3.
class Holders : public HistoryBuilder {
 public:
  explicit Holders(const std::string& model = "lock")
      : HistoryBuilder(model), elects_(model == "election") {}

  // The candidate is "cTOKEN", unless `more` has another "value".
  Holders& Acquire(Time invoked, Time returned, int token, const std::string& more = "") {
    Op(elects_ ? "campaign" : "acquire", invoked, returned, "ok",
       R"(,"value":"c)" + std::to_string(token) + '"' + Field("result", token) +
           Field("revision", token) + more);
    return *this;
  }
  Holders& GiveUp(Time invoked, Time returned, const std::string& code, const std::string& more) {
    Op(elects_ ? "campaign" : "acquire", invoked, returned, "fail",
       R"(,"value":"loser","error":{"code":")" + code + "\"}" + more);
    return *this;
  }
  Holders& Release(Time at) {
    Op(elects_ ? "resign" : "release", at, at + 1, "ok", "");
    return *this;
  }
  Holders& Delete(Time at, int index) {
    Op("delete", at, at + 1, "ok", Field("revision", index));
    return *this;
  }
  Holders& Put(Time at, int token, int index, const std::string& previous = "null") {
    Write(at, at + 1, token, index, R"(,"result":)" + previous);
    return *this;
  }
  Holders& Observe(int client, Time at, const std::string& leader) {
    Line(R"({"f":"observe","key":"k","type":"ok","result":)" + leader + Field("op", 1000 + at) +
         Field("client", client) + Field("invoked", at) + Field("returned", at) + "}");
    return *this;
  }
  Holders& Partition() {
    Line(R"({"fault":"halves","id":1,"at":0,"until":50,"nodes":[1]})");
    return *this;
  }

 private:
  bool elects_;
};

const std::string kFair = Field("deadline", 8 * kSecond);

std::string QueuedAt(Time at) {
  return kFair + Field("queued", at);
}

TEST(Fairness, AQueuedClientIsNotOvertaken) {
  for (const char* model : {"lock", "election"}) {
    const auto waiter = [&] { return Holders(model).Acquire(0, 100, 9, QueuedAt(10)); };
    ExpectValid(waiter().Acquire(20, 110, 12, kFair));
    ExpectValid(waiter().Acquire(20, 90, 12, kFair));  // only its reply was faster
    ExpectValid(waiter().Acquire(10, 50, 5, kFair));   // it may have asked first
    ExpectValid(waiter().Acquire(20, 50, 5));          // a client that does not queue
    ExpectViolation(waiter().Acquire(11, 50, 5, kFair), "fairness", "#2 by client 2 overtook");
    ExpectViolation(waiter().Acquire(11, 150, 5, kFair).Partition(), "fairness", "queued 1 µs");
  }
}

TEST(Fairness, AWaiterThatFailedCountsOnlyIfItKeptItsPlace) {
  const auto waiter = [](const std::string& code) {
    return Holders().GiveUp(0, 9 * kSecond, code, QueuedAt(10));
  };
  ExpectViolation(waiter("COMPARE_FAILED").Acquire(20, 50, 5, kFair), "fairness", "overtook");
  ExpectValid(waiter("COMPARE_FAILED").Acquire(20, 8 * kSecond, 5, kFair));
  ExpectValid(waiter("COMPARE_FAILED").Acquire(20, 50, 5, kFair).Partition());
  ExpectValid(waiter("SESSION_EXPIRED").Acquire(20, 50, 5, kFair));
}

TEST(Handover, AWaiterFollowsAResignation) {
  const auto resigned = [] { return Holders("election").Acquire(0, 5, 3, kFair).Release(19); };
  ExpectValid(resigned().Acquire(6, 5 * kSecond + 20, 9, QueuedAt(10)));
  ExpectViolation(resigned().Acquire(6, 5 * kSecond + 21, 9, QueuedAt(10)), "handover",
                  "resign #2 succeeded, but no client took over within 5.00 s");
  ExpectViolation(resigned().GiveUp(6, 8 * kSecond, "COMPARE_FAILED", QueuedAt(10)), "handover",
                  "campaign #3 was waiting");
  ExpectValid(resigned().Acquire(6, 7 * kSecond, 9, QueuedAt(10)).Partition());
  ExpectValid(resigned().GiveUp(6, kSecond, "SESSION_EXPIRED", QueuedAt(10)));
  ExpectValid(resigned().Acquire(6 * kSecond, 7 * kSecond, 9, kFair));  // no client was waiting
}

TEST(Fencing, NoWriteTakesEffectAfterItsHoldHasEnded) {
  for (const char* model : {"lock", "election"}) {
    const auto held = [&] { return Holders(model).Acquire(0, 5, 3); };
    ExpectValid(held().Put(10, 3, 4).Delete(20, 5).Acquire(30, 35, 6).Put(40, 6, 7, "[3,4]"));
    ExpectValid(held().Delete(10, 5).Put(10, 3, 4));
    ExpectViolation(held().Delete(10, 4).Put(20, 3, 5), "fencing",
                    "write #3 took effect at index 5 with token 3, but that hold had ended by "
                    "index 4 (delete #2)");
    ExpectViolation(held().Acquire(10, 15, 6).Put(20, 3, 7), "fencing", "ended by index 6");
    ExpectValid(held().Acquire(10, 15, 6).Put(20, 6, 8, "[3,5]"));
    ExpectViolation(held().Acquire(10, 15, 6).Put(20, 6, 8, "[3,7]"), "fencing",
                    "found an unacknowledged write that took effect at index 7 with token 3");
  }
}

TEST(Election, HasOneLeaderPerTokenAndTokensIncrease) {
  const auto first = [] { return Holders("election").Acquire(0, 10, 5); };
  ExpectValid(first().Acquire(20, 30, 6));
  ExpectViolation(first().Acquire(5, 30, 5), "election", "got the same token 5");
  ExpectViolation(first().Acquire(20, 30, 4), "election", "had token 4");
  ExpectViolation(first().Acquire(12, 15, 6).Delete(0, 1).Release(40).Release(30), "election",
                  "got the leadership");
}

TEST(Observers, SeeOnlyRealLeadersInOrder) {
  const auto two = [] { return Holders("election").Acquire(0, 10, 5).Acquire(20, 30, 8); };
  const std::string first = R"([5,"c5"])";
  const std::string second = R"([8,"c8"])";
  ExpectValid(two().Observe(7, 9, first).Observe(7, 15, "null").Observe(7, 40, second));
  ExpectValid(two().Observe(7, 40, second).Observe(8, 50, first));
  ExpectViolation(two().Observe(7, 40, second).Observe(7, 45, "null").Observe(7, 50, first),
                  "observers", "leader c5 with token 5 after the same client's");
  ExpectViolation(two().Observe(7, 15, second), "observers", "had not campaigned");
  ExpectViolation(two().Observe(7, 40, R"([9,"c9"])"), "observers", "had not campaigned");
  ExpectViolation(two().Observe(7, 40, R"([7,"c8"])"), "observers",
                  "campaign #2 had the leader c8 with token 8");
}

TEST(Observers, AgreeOnALeaderWhoseCampaignFailed) {
  const auto seen = [] {
    return Holders("election")
        .Acquire(0, 10, 5)
        .GiveUp(0, 20, "DEADLINE", "")
        .Observe(7, 30, R"([8,"loser"])");
  };
  ExpectValid(seen());
  ExpectViolation(seen().Observe(8, 40, R"([9,"loser"])"), "observers", "loser with token 8");
  ExpectViolation(seen().Observe(8, 40, R"([5,"loser"])"), "observers", "c5 with token 5");
}

TEST(Observers, MaySeeACandidateWinOncePerSession) {
  const auto renewed = [] {
    return Holders("election").Acquire(0, 10, 5).Acquire(0, 30, 8, Field("sessions", 2));
  };
  ExpectValid(renewed().Observe(7, 20, R"([6,"c8"])").Observe(7, 40, R"([8,"c8"])"));
  ExpectViolation(renewed().Observe(7, 20, R"([5,"c8"])"), "observers", "c5 with token 5");
}

TEST(Holders, EarlierHistoriesGetNoNewRows) {
  const Report report = Holders().Acquire(0, 5, 3).Release(10).RunCheckers();
  for (const CheckerResult& row : report.checkers) {
    EXPECT_TRUE(row.name != "fairness" && row.name != "handover" && row.name != "fencing");
  }
}

}  // namespace
}  // namespace quorate::check::check_holders_test
