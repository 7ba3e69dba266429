#include "storage/state/commands/sessions/session_responses.h"

#include <algorithm>
#include <utility>

namespace quorate::storage {

std::vector<SessionResponse>::iterator SessionResponses::LowerBound(std::uint64_t seq) {
  if (size() == 0 || responses_.back().seq < seq) return responses_.end();
  const auto first = responses_.begin() + static_cast<std::ptrdiff_t>(dropped_);
  return std::ranges::lower_bound(first, responses_.end(), seq, {}, &SessionResponse::seq);
}

SessionResponse* SessionResponses::Find(std::uint64_t seq) {
  const auto position = LowerBound(seq);
  return position != responses_.end() && position->seq == seq ? &*position : nullptr;
}

bool SessionResponses::HasLongResult(std::uint64_t seq) const {
  const std::span<const SessionResponse> kept = all();
  if (kept.empty() || kept.back().seq < seq) return false;
  const auto found = std::ranges::lower_bound(kept, seq, {}, &SessionResponse::seq);
  return found->seq == seq && found->long_bytes != 0;
}

bool SessionResponses::Add(SessionResponse response) {
  if (SessionResponse* const same = Find(response.seq)) {
    *same = std::move(response);
    return false;
  }
  const auto position = LowerBound(response.seq);
  responses_.insert(position, std::move(response));
  return true;
}

void SessionResponses::DropFront(std::size_t count) {
  for (SessionResponse& dropped : std::span(responses_).subspan(dropped_, count)) {
    std::string().swap(dropped.result);
  }
  dropped_ += count;
  if (dropped_ <= size()) return;
  responses_.erase(responses_.begin(), responses_.begin() + static_cast<std::ptrdiff_t>(dropped_));
  dropped_ = 0;
  // Unused capacity is released, because thousands of sessions may each have had a burst.
  constexpr std::size_t kSpare = 16;
  if (responses_.capacity() > 8 * responses_.size() + kSpare) responses_.shrink_to_fit();
}

}  // namespace quorate::storage
