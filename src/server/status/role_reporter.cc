#include "src/server/status/role_reporter.h"

#include <format>

#include "src/server/metrics/metrics.h"
#include "src/server/util/clock.h"
#include "src/server/util/logger.h"

namespace quorate::server {

void RoleReporter::OnSoftState(const raft::SoftState& state, raft::Time leader_heard) {
  log_.SetTerm(state.term);
  if (state.leader != previous_.leader && state.leader != raft::kNoNode) ++metrics_.leader_changes;
  const auto role = raft::ToString(state.role);
  const bool was_follower = previous_.role == raft::Role::kFollower;
  if (was_follower && state.role == raft::Role::kCandidate) {
    // A leader transfer skips the pre-vote.
    ++metrics_.elections_on_transfer;
    log_.Info("role", {{"role", role}, {"because", "leader transfer"}});
  } else if (was_follower && state.role == raft::Role::kPreCandidate) {
    ++metrics_.elections_on_timeout;
    log_.Info("role", {{"role", role}, {"because", DescribeLeaderSilence(leader_heard)}});
  } else if (state.role != previous_.role || state.leader != previous_.leader) {
    log_.Info("role", {{"role", role}, {"leader", state.leader}});
  }
  previous_ = state;
}

std::string RoleReporter::DescribeLeaderSilence(raft::Time leader_heard) const {
  const raft::Duration silence = BootTime() - leader_heard;
  const std::string leader =
      previous_.leader == raft::kNoNode ? "any leader" : std::format("leader {}", previous_.leader);
  return std::format("no message from {} for {} ms", leader, silence.count() / 1000);
}

}  // namespace quorate::server
