// The manual's patterns for writes, leases and locks, with each reply lost or late.
#include <optional>
#include <string>

#include "tests/unit/patterns/busy_client.h"

namespace quorate::patterns::write_patterns_test {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)
using WritePatterns = BusyClient;

std::string PlusOne(const std::optional<std::string>& old) {
  return std::to_string(std::stoi(old.value_or("0")) + 1);
}

// `stored` is the value of a counter that was 0 before the call.
template <typename Reply>
void ExpectAtMostOnce(const Result<Reply>& result, const std::string& stored) {
  if (result) {
    EXPECT_EQ(stored, "1");
  } else {
    EXPECT_TRUE(stored == "0" || (stored == "1" && result.error().maybe_applied())) << stored;
  }
}

TEST_F(WritePatterns, RetryWhileNotExecuted) {
  WithEachFault([&](const std::string& key) {
    direct.Put(key, "0").value();
    auto sum = client.Increment(key, 1, {.timeout = ReplyFaults::kMaxDelay / 3});
    while (!sum && sum.error().error_class == ErrorClass::kNotExecuted)
      sum = client.Increment(key, 1);
    ExpectAtMostOnce(sum, direct.Get(key).value().value);
  });
}

TEST_F(WritePatterns, RetryWithAnIdempotencyKeyOrACondition) {
  WithEachFault([&](const std::string& key) {
    const auto sum = RetryUntilFinal([&](auto timeout) {
      return client.Increment(key, 50, {.timeout = timeout, .idempotency_key = key});
    });
    EXPECT_EQ(sum.value().number, 50);
    RangeTransaction once;
    once.When(Compare::Missing(key + "done"))
        .Then(Change::Put(key + "done", ""))
        .Then(Change::Increment(key, 1));
    RetryUntilFinal([&](auto timeout) { return client.ExecuteRange(once, {timeout}); }).value();
    EXPECT_EQ(direct.Get(key).value().value, "51");
  });
}

TEST_F(WritePatterns, ASessionExecutesEachWriteOnce) {
  WithEachFault([&](const std::string& key) {
    const Session session = client.OpenSession({.ttl = kPatience}).value();
    client.Put(key + "attached", "", {.session = session, .attach = true}).value();
    client.Increment(key, 1, {.session = session}).value();
    client.Update(key, PlusOne, {kPatience, session}).value();
    const auto add = [&](Txn& txn) { txn.Put(key, PlusOne(txn.Get(key).value().value)); };
    client.Transact(add, {kPatience, session}).value();
    client.CloseSession(session).value();
    EXPECT_EQ(Stored(Range::Prefix(key)), (Contents{{key, "3"}}));
  });
}

TEST_F(WritePatterns, UpdateAppliesAtMostOnceAndKeepsTheExpiry) {
  for (const std::uint64_t lease : {std::uint64_t{0}, direct.GrantLease(2h).value().id}) {
    WithEachFault([&](const std::string& key) {
      direct.Put(key, "0", {.lease = lease}).value();
      const auto touches = [&](const std::optional<std::string>& old) {
        direct.Touch(key, 1h).value();
        return PlusOne(old);
      };
      const auto updated = client.Update(key, touches, {kPatience});
      const GetReply got = direct.Get(key).value();
      ExpectAtMostOnce(updated, got.value);
      EXPECT_GT(got.ttl.value_or(0ms), 30min);
      EXPECT_EQ(got.lease, lease);
    });
  }
}

TEST_F(WritePatterns, UpdateOfALeasedKeyObeysItsOptions) {
  const std::uint64_t lease = client.GrantLease(2h).value().id;
  const auto kept = [&](const UpdateOptions& options) {
    client.Put("key", "0", {.lease = lease}).value();
    client.Touch("key", 1h).value();
    const auto conflicts_once = [&](const std::optional<std::string>& old) {
      if (old == "0") client.Increment("key", 1).value();
      return PlusOne(old);
    };
    const UpdateReply updated = client.Update("key", conflicts_once, options).value();
    const GetReply got = client.Get("key").value();
    EXPECT_EQ(got.value, "2");
    EXPECT_EQ(got.revision, updated.revision);
    return std::string(got.ttl ? "ttl" : "") + (got.lease == lease ? "+lease" : "");
  };
  EXPECT_EQ(kept({.lease = lease}), "ttl+lease");
  EXPECT_EQ(kept({.ttl = 0ms}), "+lease");
  EXPECT_EQ(kept({.lease = 0}), "ttl");
  EXPECT_EQ(kept({.lease = client.GrantLease(2h).value().id}), "");
  EXPECT_EQ(kept({.session = client.OpenSession().value(), .attach = true}), "ttl");
  EXPECT_EQ(kept({}), "ttl+lease");
  const auto grown =
      client.Update("key", [](auto&) { return std::string(wire::kMaxValueBytes + 1, 'x'); });
  ASSERT_FALSE(grown);
  EXPECT_EQ(grown.error().code, ErrorCode::kTooLarge);
}

TEST_F(WritePatterns, TransactReadsSeveralPagesAndKeepsTheExpiry) {
  for (const char* prefix : {"large/a", "large/b", "large/c"}) Fill(prefix, 4, 200'000);
  const std::uint64_t lease = direct.GrantLease(2h).value().id;
  WithEachFault([&](const std::string& key) {
    direct.Put(key, "0", {.lease = lease}).value();
    const auto add = [&](Txn& txn) {
      EXPECT_EQ(txn.Scan(Range::Prefix("large/")).value().size(), 12U);
      txn.Put(key, PlusOne(txn.Get(key).value().value), {.keep_expiry = true});
      direct.Touch(key, 1h).value();  // causes no conflict
    };
    const auto done = client.Transact(add, {kPatience});
    const GetReply got = direct.Get(key).value();
    ExpectAtMostOnce(done, got.value);
    EXPECT_TRUE(got.ttl && got.lease == lease);
  });
}

TEST_F(WritePatterns, RetryDeleteAll) {
  const Contents later = Fill("z/");
  WithEachFault([&](const std::string& prefix) {
    Fill(prefix, 1001);  // more than one DeleteRange() takes
    const Range range = Range::Prefix(prefix);
    RetryUntilFinal([&](auto timeout) { return client.DeleteAll(range, {timeout}); }).value();
    EXPECT_TRUE(Stored(range).empty());
  });
  EXPECT_EQ(Stored(Range::Prefix("z/")), later);
}

TEST_F(WritePatterns, RetryAMembershipChange) {
  WithEachFault([&](const std::string& key) {
    for (const bool frozen : {true, false}) {
      const MemberChange change = frozen ? MemberChange::Freeze() : MemberChange::Thaw();
      RetryUntilFinal([&](auto timeout) {
        return client.ChangeMembers({change}, {timeout});
      }).value();
      EXPECT_NE(direct.Put(key, "", {.timeout = frozen ? 20ms : kPatience}).has_value(), frozen);
    }
  });
}

TEST_F(WritePatterns, RegisterWithALease) {
  WithEachFault([&](const std::string& key) {
    const auto grant = [&](auto timeout) { return client.GrantLease(1h, {timeout}); };
    const std::uint64_t lease = RetryUntilFinal(grant).value().id;
    RetryUntilFinal([&](auto timeout) {
      return client.Put(key, "", {.timeout = timeout, .lease = lease});
    }).value();
    const LeaseKeeper keeper = client.KeepLeaseAlive(lease).value();
    client.RenewLease(lease).value();
    EXPECT_TRUE(!keeper.lost() && direct.Get(key).value().found);
    RetryUntilFinal([&](auto timeout) {
      return client.RevokeLease(lease, {.timeout = timeout, .idempotency_key = key});
    }).value();
    EXPECT_FALSE(direct.Get(key).value().found);
  });
}

TEST_F(WritePatterns, ALockFencesWrites) {
  WithEachFault([&](const std::string& name) {
    const Lock lock = client.AcquireLock(name, {.wait = kPatience}).value();
    RangeTransaction work;
    work.When(lock.Held()).Then(Change::Put(name + "report", "done"));
    const auto execute = [&](auto timeout) { return client.ExecuteRange(work, {timeout}); };
    EXPECT_TRUE(RetryUntilFinal(execute).value().succeeded);
    direct.Delete(name).value();
    EXPECT_FALSE(RetryUntilFinal(execute).value().succeeded);
    EXPECT_FALSE(client.Put(name + "report", "stale", {.session = lock.session()}));
    EXPECT_EQ(direct.Get(name + "report").value().value, "done");
  });
}

TEST_F(WritePatterns, CampaignProclaimAndResign) {
  WithEachFault([&](const std::string& name) {
    const Election election(client, name);
    const ElectedLeader leader = election.Campaign("first").value();
    election.Proclaim(leader, "second").value();
    EXPECT_EQ(election.Observe([](const LeaderInfo&) { return false; }).value().value, "second");
    election.Resign(leader).value();
    EXPECT_GT(direct.Campaign(name, "next").value().fencing_token(), leader.fencing_token());
  });
}

TEST_F(WritePatterns, AFormerLeaderCannotWrite) {
  WithEachFault([&](const std::string& name) {
    ElectedLeader former = client.Campaign(name, "former").value();
    former.Resign();
    const ElectedLeader next = direct.Campaign(name, "next").value();
    direct.Put(name + "job", "next", {.session = next.session()}).value();
    EXPECT_TRUE(former.lost());
    EXPECT_FALSE(client.Put(name + "job", "former", {.session = former.session()}));
    EXPECT_EQ(direct.Get(name + "job").value().value, "next");
  });
}

TEST_F(WritePatterns, ACopyOfTheSessionWritesOnlyWhileItHoldsTheLock) {
  ElectedLeader former = client.Campaign("election", "former").value();
  const Session copy = former.session();
  former.Resign();
  EXPECT_FALSE(direct.Campaign("election", "next", {.wait = 0ms}));
  EXPECT_TRUE(client.Put("job", "former", {.session = copy}));
  client.CloseSession(copy).value();
  const ElectedLeader next = client.Campaign("election", "next").value();
  EXPECT_FALSE(client.Put("job", "former", {.session = copy}));

  const WriteOptions as_next{.session = next.session()};
  client.Resign(next).value();
  EXPECT_TRUE(next.lost());
  EXPECT_FALSE(client.Put("job", "next", as_next));
}

TEST_F(WritePatterns, NoKindOfWritePassesWithoutALock) {
  const Contents contents = Fill("job/");
  const Lock none;
  const Session& session = none.session();
  const auto put = RangeTransaction().Then(Change::Put("job/0", "stale"));
  EXPECT_FALSE(client.ExecuteRange(put, {.session = session}));
  EXPECT_FALSE(client.DeleteAll(Range::Prefix("job/"), {.session = session}));
  EXPECT_FALSE(client.Update("job/1", PlusOne, {.session = session}));
  EXPECT_FALSE(client.Transact([](Txn& txn) { txn.Delete("job/2"); }, {.session = session}));
  EXPECT_FALSE(client.RevokeLease(client.GrantLease(1h).value().id, {.session = session}));
  EXPECT_FALSE(client.Execute({.when = {none.Held()}, .then = {Change::Delete("job/3")}}));
  EXPECT_FALSE(client.ExecuteRange(RangeTransaction(put).When(none.Held())));
  EXPECT_EQ(Stored(Range::Prefix("job/")), contents);
}

TEST(WithoutHistory, UpdateKeepsTheExpiry) {
  testing::Cluster plain({.history = std::nullopt});
  Client& user = plain.client();
  const std::uint64_t lease = user.GrantLease(2h).value().id;
  user.Put("key", "0", {.lease = lease}).value();
  user.Touch("key", 1h).value();
  user.Update("key", PlusOne).value();
  const GetReply got = user.Get("key").value();
  EXPECT_TRUE(got.value == "1" && got.ttl && got.lease == lease);
}

TEST_F(WritePatterns, DeleteNamedRanges) {
  WithEachFault([&](const std::string& /*name*/) {
    Contents kept = Fill("y/");
    kept.erase("y/1");
    Fill("z/", 1001);  // more than one DeleteRange() takes
    for (const Range& range : {Range::Key("y/1"), Range::From("z/")}) {
      RetryUntilFinal([&](auto timeout) { return client.DeleteAll(range, {timeout}); }).value();
    }
    EXPECT_EQ(Stored(Range::From("y/")), kept);
  });
}

}  // namespace
}  // namespace quorate::patterns::write_patterns_test
