// The checks and views for reads of keys that have history.
#pragma once

#include <memory>

#include "client/common/validation.h"
#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"

namespace quorate::server {

// `covered` says whether `history` covers all keys of the read. The error is INVALID.
Validation<wire::Error> ValidateCovered(const storage::HistoryStatus& history, bool covered);
// Also checks that `index` is not below the floor, which is COMPACTED.
Validation<wire::Error> ValidatePastRead(const storage::HistoryStatus& history, bool covered,
                                         raft::Index index);

// Returns `head` as replies report it. Only keys with history have a create_index and a version.
inline storage::RecordHead ReportedHead(storage::RecordHead head, bool covered) {
  if (!covered) head.create_index = head.version = 0;
  return head;
}

// Reads the current status and its position without a view. Returns false if it takes one.
bool TryReadHistoryStatus(const storage::StateMachine& state, raft::Position& at,
                          storage::HistoryStatus& history);

// A view, and the status of the history in that same view.
struct HistoryView {
  std::shared_ptr<const storage::StateMachine> state;  // keeps the view's files
  std::unique_ptr<storage::StateView> view;
  storage::HistoryStatus history;
};

// Returns a view of the current state. Opening one costs more than reading a key, so the calls
// of one thread share a view while it is current and some caller holds it. It may wait for the
// disk.
storage::Result<std::shared_ptr<const HistoryView>> ShareHistoryView(
    const std::shared_ptr<const storage::StateMachine>& state);

}  // namespace quorate::server
