// A transaction asks the scheduler for about as much in the range form as in the plain one.
#include "src/server/scheduler/write_demand.h"

#include <gtest/gtest.h>

#include <string>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "storage/state/allowance/allowance.h"

namespace quorate::server::write_demand_test {
namespace {

std::uint64_t CostOf(const wire::Command& command, const storage::HistoryStatus& history = {}) {
  const WriteDemand demand = DemandOf(command, /*encoded_bytes=*/0, history);
  return demand.fixed + demand.allowance;
}

TEST(WriteDemandTest, APutWithoutHistoryAddsOnlyAVisitUnlessItIsBlind) {
  wire::Command plain;
  wire::Command ranges;
  for (std::size_t i = 0; i < wire::kMaxTransactionParts; ++i) {
    plain.mutable_transaction()->add_then()->mutable_put()->set_key(std::to_string(i));
    ranges.mutable_range_transaction()->add_then()->mutable_put()->set_key(std::to_string(i));
  }
  EXPECT_EQ(CostOf(ranges), CostOf(plain) + storage::kRowPrice * wire::kMaxTransactionParts);
  EXPECT_LE(CostOf(ranges, {.enabled = true}), CostOf(plain, {.enabled = true}));
  ranges.mutable_range_transaction()->set_blind(true);
  EXPECT_EQ(CostOf(ranges), CostOf(plain));
}

TEST(WriteDemandTest, OnlyTheLongerBranchCounts) {
  wire::Command one;
  one.mutable_range_transaction()->add_then()->mutable_delete_()->mutable_range()->set_first("k");
  wire::Command both = one;
  *both.mutable_range_transaction()->add_otherwise() = one.range_transaction().then(0);
  EXPECT_EQ(CostOf(both), CostOf(one));
}

}  // namespace
}  // namespace quorate::server::write_demand_test
