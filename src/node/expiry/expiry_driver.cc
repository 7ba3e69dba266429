#include "src/node/expiry/expiry_driver.h"

#include <memory>
#include <utility>
#include <vector>

#include "src/node/expiry/expiry_plan.h"

namespace quorate::server {

ExpiryDriver::ExpiryDriver(const Deps& deps)
    : deps_(deps), guard_(std::make_shared<DamageGuard>()) {}

void ExpiryDriver::Tick(raft::Time now) {
  const raft::Term term = deps_.writes.LeadingTerm();
  // The cluster clock pauses while clients cannot renew.
  const bool paused = frozen() || deps_.core.apply_stopped();
  if (!keeper_.Look(term, sessions(), now, paused) || deps_.writes.stopped()) return;
  const std::uint64_t clock_us = keeper_.Stamp(term, now);
  std::vector<HeldRenewal> held;
  for (Renewal& renewal : deps_.host.HeldRenewals()) {
    const std::uint64_t received_us = keeper_.Stamp(term, renewal.received);
    held.push_back({std::move(renewal), received_us});
  }
  auto plan = std::make_shared<ExpiryPlan>();
  auto make_plan = [state = deps_.applier.shared_state(), guard = guard_, plan, clock_us,
                    held = std::move(held)] { *plan = PlanExpiry(*state, clock_us, held, *guard); };
  // Only the applying thread may read the session table.
  deps_.applier.RunQuery(std::move(make_plan), [this, plan] { ProposeExpiry(std::move(*plan)); });
}

void ExpiryDriver::ProposeExpiry(ExpiryPlan plan) {
  if (deps_.writes.stopped()) return;
  if (plan.defers && !reported_deferral_) {
    deps_.reporter.Warn(
        "some keys, leases, sessions, idempotency results or history are damaged, and will not "
        "expire until the database is repaired");
  }
  reported_deferral_ =
      (reported_deferral_ || plan.defers) && !deps_.applier.state().corruption().empty();
  // Clients cannot write to a frozen cluster, so nothing expires until it is thawed.
  const std::vector<Bytes> commands =
      keeper_.Propose(deps_.writes.LeadingTerm(), frozen() ? ExpiryPlan() : std::move(plan),
                      sessions(), deps_.host.Now());
  if (commands.empty()) return;
  for (const Bytes& command : commands) {
    deps_.writes.Add(
        {.ticket = Proposal::kNoClient, .adds_data = false, .accepted_when_frozen = frozen()},
        command.view());
  }
  deps_.host.PumpSoon();
}

void ExpiryDriver::OnCommandDone(WriteStatus status) {
  keeper_.NoteDiskFull(status == WriteStatus::kDiskFull);
  keeper_.Proposed(status == WriteStatus::kApplied, sessions(), deps_.host.Now());
}

// No other batch is being applied, so the state machine's clock is the one after `last`.
void ExpiryDriver::OnApplied(const storage::Applied& last, raft::Time now) {
  const std::uint64_t clock_us = sessions().clock_us;
  const raft::Term term = deps_.writes.LeadingTerm();
  if (term != 0 && last.term == term) keeper_.Lead(term, clock_us, now);
  keeper_.Hear(clock_us, now);
}

std::string ExpiryDriver::EncodedStamp() const {
  return EncodeStamp(keeper_.Stamp(deps_.writes.LeadingTerm(), deps_.host.Now()));
}

std::uint64_t ExpiryDriver::ClusterClock() const {
  if (frozen()) return sessions().clock_us;
  return keeper_.Guess(sessions().clock_us, deps_.host.Now());
}

}  // namespace quorate::server
