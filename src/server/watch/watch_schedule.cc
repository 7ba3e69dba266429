#include "src/server/watch/watch_schedule.h"

#include <algorithm>
#include <utility>

namespace quorate::server {
namespace {

// The pause after a batch, as a multiple of its CPU time. Time that other processes took from the
// batch does not lengthen the pause.
constexpr int kRestFactor = 4;
// How much of an idle period later batches may count as their pause.
constexpr raft::Duration kSavedRest{500'000};
// All users' events wait during a pause, so one slow reply must not cause a long one.
constexpr raft::Duration kMaxWatchPause{80'000};
// Replies to newly arrived requests may take this much of each window. More would let watchers
// catch up sooner, and delay the loop's reads and writes.
constexpr raft::Duration kWindow{10'000};
constexpr raft::Duration kDirectPerWindow{4'000};

}  // namespace

void WatchQueue::Push(Watch watch) {
  const ReadTurn turn = ReadTurnOf(watch.request);
  const bool is_small = watch.request.client->has_small_watch_pages;
  queue_.Push(std::move(watch), is_small, turn.owner, turn.caller);
}

void WatchBudget::OnBatch(raft::Time now, raft::Duration used, bool finished) {
  paid_until_ = std::max(paid_until_, now - kSavedRest) + (kRestFactor + 1) * used;
  paid_until_ = std::min(paid_until_, now + kMaxWatchPause);
  const raft::Duration pause = std::min((finished ? kRestFactor : 1) * used, kMaxWatchPause);
  next_batch_ = std::max(paid_until_, now + pause);
}

bool WatchBudget::MayReplyDirectly(raft::Time now) {
  if (now >= window_end_) {
    window_end_ = now + kWindow;
    direct_used_ = raft::Duration(0);
  }
  return direct_used_ < kDirectPerWindow;
}

// A long reply extends its window. The next one would otherwise open a new window, and a series of
// large pages would block the loop.
void WatchBudget::OnDirectReply(raft::Duration took) {
  direct_used_ += took;
  if (2 * took > kWindow) window_end_ += took + std::min(kRestFactor * took, kSavedRest);
}

}  // namespace quorate::server
