// The causes that tests/integration/diagnosis/causes_test.py cannot provoke cheaply.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "raft/types.h"
#include "src/server/metrics/rejections.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/write_errors.h"
#include "tests/unit/server/server_test_util.h"

namespace quorate::server::error_causes_test {
namespace {

// The label under which quorate_rejections_total counts the error.
std::string LabelOf(const wire::Error& error) {
  const auto cause = CauseOf(error);
  return cause ? kRejectionCauseNames[static_cast<std::size_t>(*cause)] : "";
}

using ErrorCauses = SingleServerTest;

TEST_F(ErrorCauses, AMissingFeatureCountsAsAnUpgrade) {
  EXPECT_EQ(LabelOf(MakeError(wire::UNSUPPORTED, wire::CAUSE_FEATURE_VERSION, "")), "upgrade");
}

TEST_F(ErrorCauses, TheClusterHasTooManyLeases) {
  wire::Command command;
  command.mutable_grant_lease();
  Request request;
  request.operation = OperationOf(command);
  storage::Applied applied;
  applied.outcome = storage::Outcome::kTooManyLeases;
  applied.have = wire::kMaxLeases;
  const wire::Error error = WriteError(applied, request, {});
  EXPECT_EQ(error.code(), wire::TOO_MANY);
  EXPECT_EQ(error.cause(), wire::CAUSE_LEASE_LIMIT);
  EXPECT_EQ(LabelOf(error), "leases");
}

}  // namespace
}  // namespace quorate::server::error_causes_test
