#include "src/server/reads/past_reads.h"

#include <format>
#include <utility>

#include "src/server/protocol/errors.h"
#include "storage/state/history/read_history.h"

namespace quorate::server {

Validation<wire::Error> ValidateCovered(const storage::HistoryStatus& history, bool covered) {
  if (covered) return {};
  return std::unexpected(history.enabled ? OutsideHistoryPrefix() : HistoryIsOff());
}

Validation<wire::Error> ValidatePastRead(const storage::HistoryStatus& history, bool covered,
                                         raft::Index index) {
  if (auto valid = ValidateCovered(history, covered); !valid) return valid;
  const raft::Index floor = history.FloorFor(index);
  if (index >= floor) return {};
  return std::unexpected(MakeError(
      wire::COMPACTED, wire::CAUSE_BELOW_FLOOR,
      std::format("index {} is below the history floor, which is {}. Read as of a newer index. "
                  "`quorate history status` shows the retention",
                  index, floor),
      BelowFloor{floor, index}));
}

// The status and the position are read separately. A client acts on a status that makes the
// position unreadable, so only a view may report one.
bool TryReadHistoryStatus(const storage::StateMachine& state, raft::Position& at,
                          storage::HistoryStatus& history) {
  at = state.applied();
  history = state.history();
  return history.enabled && history.floor <= at.index;
}

storage::Result<std::shared_ptr<const HistoryView>> ShareHistoryView(
    const std::shared_ptr<const storage::StateMachine>& state) {
  thread_local std::weak_ptr<const HistoryView> latest;
  std::shared_ptr<const HistoryView> shared = latest.lock();
  if (shared != nullptr && shared->state == state && shared->view->at() == state->applied()) {
    return shared;
  }
  std::unique_ptr<storage::StateView> view = state->View();
  auto history = storage::ReadHistoryStatus(*view);
  if (!history) return storage::Forward(history);
  shared =
      std::make_shared<const HistoryView>(HistoryView{state, std::move(view), std::move(*history)});
  latest = shared;
  return shared;
}

}  // namespace quorate::server
