// The lanes that requests are assigned to.
#include "src/etcd_api/call_plan.h"

#include <gtest/gtest.h>

#include <string>

#include "src/etcd_api/proto/etcd.pb.h"

namespace quorate::etcd_api::call_plan_test {

using gateway::Lane;

Lane LaneOf(const std::string& name, const google::protobuf::MessageLite& request) {
  return PlanRequest("/etcdserverpb.KV/" + name, request.SerializeAsString()).value().lane;
}

TEST(CallPlan, KeepsSmallWritesApartFromLargeMessages) {
  pb::PutRequest put;
  EXPECT_EQ(LaneOf("Put", put), Lane::kSmall);
  put.set_prev_kv(true);
  EXPECT_EQ(LaneOf("Put", put), Lane::kUpdate);
  put.set_value(std::string(gateway::kMaxSmallWeight, 'v'));
  EXPECT_EQ(LaneOf("Put", put), Lane::kBulk);
  pb::RangeRequest range;
  EXPECT_EQ(LaneOf("Range", range), Lane::kLookup);
  range.set_serializable(true);
  EXPECT_EQ(LaneOf("Range", range), Lane::kLocal);
  range.set_range_end("z");
  EXPECT_EQ(LaneOf("Range", range), Lane::kList);
}

TEST(CallPlan, ASerializableReadThatNeedsAQuorumLeavesTheLocalLane) {
  const NeedsQuorum needs_quorum = [](auto key, auto /*range_end*/) { return key != "global"; };
  pb::RangeRequest range;
  range.set_serializable(true);
  for (const bool is_global : {true, false}) {
    range.set_key(is_global ? "global" : "other");
    const gateway::CallPlan plan =
        PlanRequest("/etcdserverpb.KV/Range", range.SerializeAsString(), needs_quorum).value();
    EXPECT_EQ(plan.lane, is_global ? Lane::kLocal : Lane::kLookup);
    EXPECT_EQ(plan.is_strong_read, !is_global);
  }
}

TEST(CallPlan, LooksIntoNestedTransactions) {
  pb::TxnRequest txn;
  pb::TxnRequest& nested = *txn.add_failure()->mutable_request_txn();
  nested.add_compare()->set_range_end("z");
  EXPECT_EQ(LaneOf("Txn", txn), Lane::kList);
  nested.add_success()->mutable_request_put();
  EXPECT_EQ(LaneOf("Txn", txn), Lane::kUpdate);
  for (int i = 0; i < 4'096; ++i) nested.add_failure();
  EXPECT_FALSE(PlanRequest("/etcdserverpb.KV/Txn", txn.SerializeAsString()));
}

TEST(CallPlan, OnlyStrongReadsAwaitAConfirmation) {
  pb::TxnRequest txn;
  const auto is_strong_read = [&txn] {
    return PlanRequest("/etcdserverpb.KV/Txn", txn.SerializeAsString()).value().is_strong_read;
  };
  pb::RangeRequest& range = *txn.add_success()->mutable_request_range();
  EXPECT_TRUE(is_strong_read());
  range.set_serializable(true);
  EXPECT_FALSE(is_strong_read());
  range.set_serializable(false);
  txn.add_failure()->mutable_request_put();
  EXPECT_FALSE(is_strong_read());
}

}  // namespace quorate::etcd_api::call_plan_test
