#include "src/server/scheduler/heavy_senders.h"

#include <algorithm>

#include "storage/state/allowance/allowance.h"

namespace quorate::server {

void AverageCost::Add(const WriteUsage& used) {
  // The average spans enough writes to include an expensive one in most mixes. It spans at most the
  // cost of four rewritten megabytes, so that it falls quickly when the writes become cheap.
  constexpr std::uint64_t kMaxWrites = 128;
  constexpr std::uint64_t kMaxCost = 128'000;
  writes_ = std::min({writes_ + 1, kMaxWrites, 1 + kMaxCost / (spent_ + penalty_ + 1)});
  spent_ = ((writes_ - 1) * spent_ + used.spent) / writes_;
  penalty_ = ((writes_ - 1) * penalty_ + storage::kRewritePenalty * used.rewritten) / writes_;
}

// The measured time lacks the flush, so the penalty is added at a microsecond per unit.
void HeavySenders::Charge(const WriteSender& sender, const AverageCost& average,
                          const WriteUsage& used, raft::Time now) {
  Account& account = accounts_[sender.Account()];
  account.share.Charge(used.elapsed + raft::Duration(storage::kRewritePenalty * used.rewritten),
                       now);
  if (!account.share.IsUsedUp(now)) return;
  account.latest = heavy_[sender] = {average, now + OverrunShare::kRemembered};
}

void HeavySenders::OnDeferred(const WriteSender& sender) {
  const auto account = accounts_.find(sender.Account());
  if (account == accounts_.end()) return;
  if (const std::optional<Heavy>& latest = account->second.latest)
    heavy_.try_emplace(sender, *latest);
}

AverageCost* HeavySenders::Find(const WriteSender& sender) {
  const auto found = heavy_.find(sender);
  return found == heavy_.end() ? nullptr : &found->second.average;
}

void HeavySenders::Sweep(raft::Time now) {
  for (auto& [sender, account] : accounts_) {
    if (account.latest && account.latest->until <= now) account.latest.reset();
  }
  std::erase_if(heavy_, [now](const auto& one) { return one.second.until <= now; });
  std::erase_if(accounts_, [now](const auto& one) {
    return !one.second.share.IsUsedUp(now - OverrunShare::kRemembered);
  });
}

}  // namespace quorate::server
