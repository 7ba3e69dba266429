#include "src/server/etcd/forecast_floor.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>

#include "storage/state/history/history_rows.h"
#include "storage/state/stored_record.h"

namespace quorate::server {
namespace {

// A client with one endpoint needs this long at most, or half of a shorter retention.
constexpr std::uint64_t kReconnectTimeUs = 60'000'000;

storage::Result<raft::Index> ForecastFloorByAge(const storage::StateView& view,
                                                const storage::HistoryState& history,
                                                std::uint64_t clock_us) {
  const std::uint64_t retention_us = history.status.retention_us;
  raft::Index floor = history.status.floor;
  if (retention_us == 0 || history.oldest_mark.index == 0) return floor;
  const std::uint64_t reconnected_us = clock_us + std::min(kReconnectTimeUs, retention_us / 2);
  const auto rows = view.NewCursor(
      storage::Family::kRows, storage::MarkRow(history.oldest_mark.index), storage::kMarkRowsEnd);
  if (!rows) return storage::Forward(rows);
  for (storage::Cursor& row = **rows; row.Valid(); row.Next()) {
    const std::optional<storage::HistoryMark> mark = storage::ParseMarkRow(row.key(), row.stored());
    if (!mark) return storage::FailForm();
    if (mark->clock_us + retention_us > reconnected_us) break;
    floor = std::max(floor, mark->index);
  }
  QUORATE_RETURN_IF_ERROR((*rows)->status());
  return floor;
}

// Near the size limit, the floor follows the writes, whose rate is unknown. The older half of the
// history then counts as lost.
raft::Index ForecastFloorBySize(const storage::HistoryStatus& status, raft::Index applied) {
  const bool near_limit = status.max_bytes != 0 && status.bytes > status.max_bytes / 4 * 3;
  return near_limit ? (status.floor + applied) / 2 : status.floor;
}

}  // namespace

std::optional<raft::Index> ForecastFloor(const storage::StateMachine& state) {
  const std::unique_ptr<const storage::StateView> view = state.View();
  const storage::Result<storage::HistoryState> history = storage::ReadHistoryState(*view);
  if (!history) return std::nullopt;
  const auto by_age = ForecastFloorByAge(*view, *history, state.sessions().clock_us);
  if (!by_age) return std::nullopt;
  return std::max(*by_age, ForecastFloorBySize(history->status, view->at().index));
}

}  // namespace quorate::server
