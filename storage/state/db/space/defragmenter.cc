#include "storage/state/db/space/defragmenter.h"

#include <algorithm>
#include <utility>

#include "storage/state/db/state_reader.h"
#include "storage/state/history/history_rows.h"

namespace quorate::storage {
namespace {

// A request writes at most 9 bytes for each that it frees. A full database needs all of its space.
constexpr std::uint64_t kRequestedGarbagePercent = 10;
constexpr std::uint64_t kFullGarbagePercent = 1;
// Reclaiming by samples is cheaper, and gets this long to make room.
constexpr std::chrono::seconds kFullBeforePass{3};
// A full database whose keys keep changing rests this many times as long as its last pass worked.
constexpr int kRestPerPass = 4;
// A full database without changed keys is measured again after this time, because internal rows
// expire, and a skipped rewrite may fit by then.
constexpr std::chrono::minutes kUnchangedRest{15};

}  // namespace

Defragmenter::Defragmenter(const Engine& engine, std::shared_ptr<const MemtableLayers> layers,
                           std::uint64_t min_free_bytes)
    : engine_(engine), layers_(std::move(layers)), min_free_bytes_(min_free_bytes) {}

void Defragmenter::OnFlushed(const Layer& layer) {
  if (!layer[Family::kRecords].empty() || layer[Family::kRows].Get(kHistoryStateRow) != nullptr) {
    changed_ = true;
  }
}

ReclaimStep Defragmenter::Run(bool full, Clock::time_point now, const std::stop_token& stop) {
  full_since_ = full ? std::optional(full_since_.value_or(now)) : std::nullopt;
  if (!pass_) {
    const std::optional<ReclaimStep> wait = AwaitRequest();
    if (wait && !IsDueWhileFull(now)) return *wait;
    if (full) changed_ = false;
    pass_.emplace(engine_);
  }
  const Clock::time_point start = Clock::now();
  const ReclaimStep step = pass_->Run(ChoosePolicy(full), stop);
  pass_work_ += Clock::now() - start;
  if (step == ReclaimStep::kIdle) {
    pass_.reset();
    rests_until_ = now + kRestPerPass * std::exchange(pass_work_, {});
  }
  return step;
}

// Each target is fixed once, so later writes and requests cannot postpone the pass.
std::optional<ReclaimStep> Defragmenter::AwaitRequest() {
  if (!awaited_) {
    // The pause until the next step lets a follower apply what the caller has just written.
    if (requested_.exchange(false)) awaited_ = Awaited{};
    return ReclaimStep::kIdle;
  }
  const raft::Index applied = layers_->applied().index;
  const raft::Index target = awaited_->flushed.value_or(applied);
  awaited_->flushed = target;
  const raft::Index flushed = engine_.Position().value_or(raft::Position()).index;
  if (flushed < target) return ReclaimStep::kNeedsFlush;

  // Compacting the history only raises its floor. Later commands remove the past versions.
  const HistoryStatus history = GetRowFromRocksDb(engine_, kHistoryStateRow, {})
                                    .and_then(DecodeHistoryState)
                                    .value_or(HistoryState())
                                    .status;
  const raft::Index floor = awaited_->history_removed_below.value_or(history.floor);
  awaited_->history_removed_below = floor;
  if (history.removed_below < floor) {
    return flushed < applied ? ReclaimStep::kNeedsFlush : ReclaimStep::kBlocked;
  }
  awaited_.reset();
  return std::nullopt;
}

// A full node flushes by itself, and each flush that may add garbage causes another pass.
bool Defragmenter::IsDueWhileFull(Clock::time_point now) const {
  if (!full_since_ || now < *full_since_ + kFullBeforePass) return false;
  return now >= (changed_ ? rests_until_ : rests_until_ + kUnchangedRest);
}

DefragmentPolicy Defragmenter::ChoosePolicy(bool full) const {
  const std::uint64_t free = engine_.FreeBytes();
  if (full) return {kFullGarbagePercent, free};
  return {kRequestedGarbagePercent, free - std::min(free, min_free_bytes_ + layers_->bytes())};
}

}  // namespace quorate::storage
