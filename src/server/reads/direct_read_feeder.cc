#include "src/server/reads/direct_read_feeder.h"

#include <boost/asio/post.hpp>
#include <chrono>
#include <utility>

#include "src/node/replica.h"
#include "src/server/auth/authorizer.h"
#include "src/server/net/loop.h"
#include "src/server/tracing/request_log.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

constexpr raft::Duration kSampleInterval = std::chrono::milliseconds(100);
// Beyond this, the leader would answer a strong read noticeably sooner than this node.
constexpr raft::Duration kMaxQuickConfirmation = std::chrono::milliseconds(5);
// Half of the ReadConfirmer's timeout. A read whose shared confirmation times out starts again, and
// so takes longer than with a confirmation of its own.
constexpr raft::Duration kMaxSharedConfirmation = std::chrono::milliseconds(350);
// With more unapplied entries, the time of a confirmation says little about that of a read.
constexpr raft::Index kMaxApplyLag = 1'024;

bool ConfirmsWithin(const Replica& replica, raft::Duration limit) {
  const raft::Raft& core = replica.core();
  return core.leader() != raft::kNoNode && replica.confirmation_time() <= limit &&
         core.commit() <= core.applied() + kMaxApplyLag;
}

}  // namespace

DirectReadFeeder::DirectReadFeeder(const Deps& deps) : deps_(deps) {
  deps_.reads.SetWake(
      [&loop = deps_.loop] { boost::asio::post(loop.io(), [&loop] { loop.PumpSoon(); }); });
  deps_.log.SetDirectReadSource(std::bind_front(&DirectReads::Collect, &deps_.reads));
}

// The database must not outlive the replica.
DirectReadFeeder::~DirectReadFeeder() {
  Stop();
  deps_.reads.Collect([](const DirectRead& /*read*/) {});
}

void DirectReadFeeder::OnPass() {
  if (!IsInGoodOrder()) return PublishState(nullptr);
  PublishCondition();
  if (state_ != &deps_.replica.state()) PublishState(deps_.replica.shared_state());
}

// The pass also renews the condition of an idle node.
void DirectReadFeeder::SetStalled(bool stalled) {
  stalled_ = stalled;
  deps_.loop.PumpSoon();
}

void DirectReadFeeder::Stop() {
  stopped_ = true;
  PublishState(nullptr);
}

// In any other condition some reads must wait or fail, and only the native path has those rules.
// Direct reads also end before a snapshot replaces the database, so that none reads the old one
// after a native request has read the new one.
bool DirectReadFeeder::IsInGoodOrder() const {
  const Replica& replica = deps_.replica;
  const raft::Raft& core = replica.core();
  const bool repairs = core.apply_stopped() || core.state_damaged() || core.state_lost() ||
                       !replica.repair().corruption().empty();
  return !stopped_ && !stalled_ && !repairs && !replica.fetching() &&
         replica.reads().CaughtUp(core.applied()) && !deps_.authorizer.IsAnyStale();
}

void DirectReadFeeder::PublishCondition() {
  const Replica& replica = deps_.replica;
  const raft::Raft& core = replica.core();
  const std::uint64_t jumps = std::exchange(clock_jumps_, process_clock.jumps());
  NodeCondition next = condition_;
  next.id = core.id();
  next.term = core.term();
  next.cluster_id = replica.cluster_id();
  next.facts = FactsOf(replica.reads(), core, jumps, condition_.facts);
  next.confirms_in_time = ConfirmsWithin(replica, kMaxSharedConfirmation);
  next.confirms_quickly = ConfirmsWithin(replica, kMaxQuickConfirmation);
  if (const raft::Time now = BootTime(); now >= next.sampled + kSampleInterval) {
    next.sampled = now;
    next.cluster_clock_us =
        core.configuration().frozen ? std::nullopt : std::optional(replica.ClusterClock());
  }
  if (next == condition_) return;
  condition_ = next;
  deps_.reads.SetCondition(next);
}

void DirectReadFeeder::PublishState(const DirectReads::State& state) {
  if (std::exchange(state_, state.get()) != state.get()) deps_.reads.SetState(state);
}

}  // namespace quorate::server
