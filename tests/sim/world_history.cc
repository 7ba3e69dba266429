// The part of a run that concerns the history of keys and their leases.
#include <algorithm>

#include "storage/state/history/history_rows.h"
#include "tests/sim/world.h"

namespace quorate::sim {
namespace {

// Only the settings and the marker of a new cluster may remain.
bool HasHistoryRows(const ModelState& state) {
  return std::ranges::any_of(state.rows, [](const auto& row) {
    return row.first.starts_with("h/") && row.first != storage::kHistoryStateRow &&
           row.first != storage::kNewClusterRow;
  });
}

}  // namespace

// These parts have their own random stream, so that they shift no choice of the other parts.
void World::AddHistoryClients() {
  if (plan_.history.clients == 0) return;
  Random random(Mix(plan_.seed + 0x9a57ULL));
  HistoryAudit& audit = history_audit_.emplace(environment_, random.Fork());
  for (int i = 0; i < plan_.history.clients; ++i) {
    history_clients_.push_back(
        std::make_unique<HistoryClient>(environment_, nodes_, audit, random.Fork()));
  }
}

bool World::AllStates(const std::function<bool(const ModelStateMachine&)>& holds) const {
  return std::all_of(nodes_.begin() + 1, nodes_.end(), [&holds](const auto& node) {
    return node->out() || (node->up() && holds(node->state_machine()));
  });
}

void World::EndLeases() {
  const auto gone = [](const ModelStateMachine& state) {
    return state.sessions().leases + state.sessions().ending_leases == 0;
  };
  const SimTime late = ExpiryDelay() + kLongestLeaseTtl / 100;
  if (!RunUntil([&] { return AllStates(gone); }, kLongestLeaseTtl + late)) {
    Violate("leases-end-in-time",
            "some are left " + std::to_string(late.count() / 1000) + " ms after their deadline");
  }
}

// The last change waits for a mark, and then for the retention.
void World::EndHistory() {
  if (plan_.history.clients == 0 || plan_.history.retention == SimTime{0}) return;
  const auto empty = [](const ModelStateMachine& state) {
    const storage::HistoryStatus status = state.history();
    return status.changes + status.bytes == 0 && !state.sessions().history_pending &&
           !HasHistoryRows(state.state());
  };
  const SimTime late = ExpiryDelay() * 2 + Seconds(1);
  if (!RunUntil([&] { return AllStates(empty); }, plan_.history.retention + late)) {
    Violate("history-is-removed-in-time",
            "rows are left " + std::to_string(late.count() / 1000) + " ms after the retention");
  }
}

}  // namespace quorate::sim
