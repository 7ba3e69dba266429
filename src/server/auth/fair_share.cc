#include "src/server/auth/fair_share.h"

#include <chrono>
#include <format>
#include <utility>

#include "src/server/protocol/errors.h"

namespace quorate::server {

Validation<wire::Error> FairShare::Admit(const std::string& user, raft::Time now) {
  const std::int64_t second = std::chrono::floor<std::chrono::seconds>(now).count();
  if (second != second_) {
    idle_users_ = second == second_ + 1 ? active_users_ : 0;
    active_users_ = 0;
    second_ = second;
  }
  User& state = users_[user];
  const std::optional<std::int64_t> previous_second =
      std::exchange(state.last_active_second, second);
  if (previous_second != second) ++active_users_;
  if (previous_second == second - 1) --idle_users_;
  const std::size_t users = active_users_ + idle_users_;
  const std::size_t share = kQueueBytes / users;
  if (users == 1 || queued_ < kQueueBytes || state.queued <= share) return {};
  return std::unexpected(
      MakeError(wire::OVERLOADED,
                std::format("user {} exceeds its fair share of this node, where {} users have "
                            "queued requests. Wait for responses and retry",
                            user, users),
                OverLimit{state.queued, share}));
}

FairShare::Reservation FairShare::Reserve(const std::string& user, std::size_t bytes) {
  const std::size_t weight = bytes + kRequestBytes;
  return {ScopedCount(users_[user].queued, weight), ScopedCount(queued_, weight)};
}

}  // namespace quorate::server
