#include "storage/state/commands/deferral.h"

#include <algorithm>
#include <limits>

#include "base/situation.h"

namespace quorate::storage {
namespace {

// The command's own allowance plus its chain's balance, within its budget.
std::int64_t FundsOf(const wire::Command& command, const ChainBalances& balances) {
  std::int64_t carried = command.starts_chain() ? 0 : balances.Get(command.chain());
  QUORATE_INJECTED_BUG(kNoCarryOver) carried = 0;
  return std::min<std::int64_t>(command.allowance() + carried,
                                std::max(command.allowance(), command.budget()));
}

void RecordSpending(const MeteredKeys& meter, const VisitBudget& visits, Applied& applied) {
  const std::uint64_t spent = meter.Spent(visits.keys(), visits.priced_bytes());
  applied.spent = static_cast<std::uint32_t>(spent);
  applied.rewritten = static_cast<std::uint32_t>(std::min(spent, meter.stored()));
}

// The penalty applies only beyond the command's own allowance, which the leader has paced.
std::int64_t CostToChain(const wire::Command& command, const Applied& applied) {
  const std::uint64_t excess = applied.rewritten - std::min(applied.rewritten, command.allowance());
  return static_cast<std::int64_t>(applied.spent + kRewritePenalty * excess);
}

// The client sends such a command again, so the later ones of its run must not be executed first.
bool StopsRun(const wire::Command& command, Features features, Outcome outcome) {
  return command.in_run() && features.Has(feature::kWriteRuns) &&
         (outcome == Outcome::kUnannounced || outcome == Outcome::kTooManyPending);
}

}  // namespace

// All balances are zero below feature::kMixedWrites.
std::uint64_t AllowanceOf(const wire::Command& command, Features features,
                          const ChainBalances& balances, raft::Index index) {
  if (command.allowance() == 0 || !features.Has(feature::kAllowances)) return 0;
  QUORATE_INJECTED_BUG(kSmallAllowances) {
    const std::uint64_t random = (index * 0x9e3779b97f4a7c15) >> 40;
    if (random % 3 == 0) return 1 + random % (random % 5 == 0 ? 101 : 29);
  }
  return std::max<std::int64_t>(command.allowance(), FundsOf(command, balances));
}

// A command without an allowance or without a budget passes the balance on. A broken chain has
// none.
void UpdateChain(const wire::Command& command, const MutationContext& context, Applied& applied,
                 Sessions& sessions) {
  if (command.chain() == 0 || !context.features.Has(feature::kAllowances)) return;
  const bool deferred = applied.outcome == Outcome::kDeferred;
  QUORATE_SITUATION_IF("write-deferred", deferred);
  const bool breaks = deferred || StopsRun(command, context.features, applied.outcome);
  sessions.chains().Update(command.chain(), breaks, context.keys);
  if (!context.features.Has(feature::kMixedWrites)) return;
  if (context.meter != nullptr) RecordSpending(*context.meter, context.visits, applied);
  if (command.budget() == 0 && !command.starts_chain() && !breaks) return;
  const std::int64_t balance =
      FundsOf(command, sessions.balances()) - CostToChain(command, applied);
  const std::int64_t limit = breaks ? 0 : std::min<std::int64_t>(command.budget(), INT32_MAX);
  sessions.balances().Set(command.chain(),
                          static_cast<std::int32_t>(std::clamp(balance, -limit, limit)));
}

Status PayForSession(const wire::Command& command, std::uint64_t id, const MutationContext& context,
                     Sessions& sessions, Applied& applied) {
  constexpr std::uint64_t kLast = std::numeric_limits<std::uint64_t>::max();
  if (id == 0 || id == kLast) return {};
  return RunOrDefer(context, applied, [&]() -> Status {
    const wire::SessionRef& ref = command.session();
    const bool closes = command.has_close_session();
    QUORATE_RETURN_IF_ERROR(context.meter->Spend(sessions.PriceOfResults(
        id, command.has_opening() ? 1 : ref.seq(), closes ? kLast : ref.acked_below())));
    return closes ? Sessions::ReadAttachedKeys(id, context.NewStep(), context.keys) : Status();
  });
}

}  // namespace quorate::storage
