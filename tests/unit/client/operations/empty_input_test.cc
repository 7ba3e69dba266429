// What each call does with an empty list, range, key or value.
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <optional>
#include <string>

#include "quorate/testing.h"
#include "tests/support/client_test_util.h"

namespace quorate::empty_input_test {
namespace {

using std::chrono::hours;

template <typename T>
std::string OutcomeOf(const Result<T>& result) {
  return result ? "success" : std::string(ToString(result.error().code));
}

class EmptyInput : public ::testing::Test {
 protected:
  testing::Cluster cluster{{.history = HistoryOptions{}}};
  Client& client = cluster.client();
  const WriteReply put = client.Put("key", "value").value();
};

TEST_F(EmptyInput, AnEmptyListSucceedsAndChangesNothing) {
  const Session session = client.OpenSession({.ttl = hours(1)}).value();
  EXPECT_TRUE(client.MultiGet({}).value().items.empty());
  EXPECT_TRUE(client.AsyncMultiGet({}, boost::asio::use_future).get().value().items.empty());
  EXPECT_TRUE(client.Snapshot(kStrong).value().MultiGet({}).value().items.empty());
  const auto read_nothing = [](Txn& txn) { EXPECT_TRUE(txn.MultiGet({}).value().empty()); };
  EXPECT_FALSE(client.Transact(read_nothing).value().committed);
  EXPECT_FALSE(client.AsyncTransact(read_nothing, boost::asio::use_future).get().value().committed);
  EXPECT_TRUE(client.Execute({}).value().succeeded);
  EXPECT_TRUE(client.ExecuteRange({}).value().succeeded);
  EXPECT_EQ(client.ChangeMembers({}).value().index, client.ListMembers().value().index);
  EXPECT_EQ(client.RevokeSessions({}).value().revoked, 0U);
  EXPECT_TRUE(client.ChangeGlobal({}).value().prefixes.empty());
  EXPECT_EQ(OutcomeOf(client.Put("other", "value", {.session = session})), "success");
}

TEST_F(EmptyInput, ARangeWithoutKeysSucceedsAndChangesNothing) {
  for (const Range& range : {Range("key", "key"), Range("z", "a"), Range::Key("")}) {
    SCOPED_TRACE(range.first);
    EXPECT_TRUE(client.Scan(range).value().items.empty());
    EXPECT_TRUE(client.ScanAll(range, {.descending = true}).value().items.empty());
    EXPECT_EQ(client.ForEach(range, [](Item&) { return true; }).value().count, 0U);
    const RangeTransaction both{.then = {RangeRead{range}, RangeDelete{range}}};
    EXPECT_EQ(client.ExecuteRange(both).value().results.at(0).count, 0U);
    const auto scan_and_delete = [&](Txn& txn) {
      EXPECT_TRUE(txn.Scan(range).value().empty());
      txn.DeleteRange(range);
    };
    EXPECT_EQ(OutcomeOf(client.Transact(scan_and_delete)), "success");
  }
  EXPECT_EQ(client.DeleteAll({"key", "key"}).value().deleted, 0U);
  EXPECT_EQ(client.DeleteAllInSteps({"key", "key"}).value().deleted, 0U);
  EXPECT_EQ(client.DeleteAll(Range::Key("")).value().deleted, 0U);
  EXPECT_EQ(client.Get("key").value().revision, put.revision);
}

// These are mistakes: the bounds are swapped, or the step or the watch could never find a key.
TEST_F(EmptyInput, ADeleteOrAWatchWithBoundsOutOfOrderIsInvalid) {
  EXPECT_EQ(OutcomeOf(client.DeleteAll({"z", "a"})), "INVALID");
  EXPECT_EQ(OutcomeOf(client.DeleteRange({"key", "key"}, 1)), "INVALID");
  EXPECT_EQ(OutcomeOf(client.NextChanges({"key", "key"})), "INVALID");
}

TEST_F(EmptyInput, AnEmptyValueIsAValue) {
  EXPECT_EQ(OutcomeOf(client.Put("key", {})), "success");
  EXPECT_EQ(OutcomeOf(client.CompareAndSet("key", WithValue{}, "")), "success");
  EXPECT_EQ(OutcomeOf(client.CompareAndSet("absent", WithValue{}, "")), "COMPARE_FAILED");
  EXPECT_EQ(OutcomeOf(client.Append("appended", {})), "success");
  EXPECT_TRUE(client.Update("updated", [](const auto&) { return ""; }).value().found);
  EXPECT_EQ(client.MultiGet({"key", "appended", "updated"}).value().items.size(), 3U);
  const ElectedLeader leader = client.Campaign("election", "").value();
  EXPECT_EQ(OutcomeOf(client.Proclaim(leader, "")), "success");
  EXPECT_TRUE(client.Leader("election").value().found);
}

TEST_F(EmptyInput, AnEmptyKeyIsInvalid) {
  const std::string outcomes[] = {
      OutcomeOf(client.Get("")),
      OutcomeOf(client.MultiGet({""})),
      OutcomeOf(client.Put("", "value")),
      OutcomeOf(client.Delete("")),
      OutcomeOf(client.CompareAndSet("", Absent{}, "value")),
      OutcomeOf(client.Increment("", 1)),
      OutcomeOf(client.Append("", "value")),
      OutcomeOf(client.Touch("", hours(1))),
      OutcomeOf(client.Update("", [](const auto&) { return "value"; })),
      OutcomeOf(client.Execute({.then = {Change::Put("", "value")}})),
      OutcomeOf(client.ExecuteRange({.when = {RangeCompare::Exists("")}})),
      OutcomeOf(client.Transact([](Txn& txn) { txn.Put("", "value"); })),
      OutcomeOf(client.ListVersions({})),
      OutcomeOf(client.AcquireLock("")),
      OutcomeOf(client.Campaign("", "value")),
      OutcomeOf(client.Leader("")),
      OutcomeOf(client.Observe("", [](const LeaderInfo&) { return false; }))};
  for (const std::string& outcome : outcomes) EXPECT_EQ(outcome, "INVALID") << &outcome - outcomes;
}

TEST_F(EmptyInput, AnEmptyHandleOrAddressIsInvalid) {
  EXPECT_EQ(OutcomeOf(client.ScanNext({})), "INVALID");
  EXPECT_EQ(OutcomeOf(client.CloseSession({})), "INVALID");
  EXPECT_EQ(OutcomeOf(client.RenewLease(0)), "INVALID");
  EXPECT_EQ(OutcomeOf(client.Status("")), "INVALID");
}

TEST(MultiGetWithoutKeys, NeedsNoNodeAndHasThePositionOfItsLevel) {
  Client client(testing::At({testing::DeadAddress()}));
  const Token seen{.cluster_id = 1, .incarnation = 2, .term = 3, .index = 40};
  const Token earlier{.cluster_id = 1, .incarnation = 2, .term = 3, .index = 30};
  const Token later{.cluster_id = 1, .incarnation = 2, .term = 3, .index = 50};
  client.Include(seen);
  EXPECT_EQ(client.MultiGet({}).value().position(), seen);
  EXPECT_EQ(client.MultiGet({}, {.level = AtLeast(earlier)}).value().token, seen);
  EXPECT_EQ(client.MultiGet({}, {.level = AtLeast(later)}).value().token, later);
  EXPECT_EQ(client.MultiGet({}, {.level = AsOf(earlier)}).value().position(), earlier);
  EXPECT_NE(client.MultiGet({}, {.explain = true}).value().explanation, nullptr);
  EXPECT_EQ(client.Seen(), seen);
}

TEST(MultiGetWithoutKeys, FailsLikeAnyCallBeforeItIsSent) {
  Client client(testing::At({testing::DeadAddress()}));
  const Cancellation cancellation = Cancellation::Make();
  EXPECT_EQ(OutcomeOf(client.MultiGet({}, {.cancellation = cancellation})), "success");
  cancellation.Cancel();
  EXPECT_EQ(OutcomeOf(client.MultiGet({}, {.cancellation = cancellation})), "CANCELLED");
  EXPECT_EQ(OutcomeOf(client.MultiGet({}, {.level = StaleBy(-hours(1))})), "INVALID");
  client.Close();
  EXPECT_EQ(OutcomeOf(client.MultiGet({})), "CLOSED");
}

}  // namespace
}  // namespace quorate::empty_input_test
