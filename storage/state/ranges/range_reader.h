// Reads the state before a range transaction, and earlier states, within the visit limits.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/history/read_history.h"
#include "storage/state/history_status.h"
#include "storage/state/ranges/visit_budget.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

// Every function refuses with kTooMuchVisited once the budget is spent. A visitor returns false to
// stop. A range whose `last` is not after `first` is empty. Values that are not requested may stay
// unread, and still count with their full size unless the budget exempts them.
class RangeReader {
 public:
  // `state` is the state at `index`, and `history` is its status. `bounded_work` says that the
  // cluster has feature::kBoundedWork.
  RangeReader(const ReadableState& state, raft::Index index, const HistoryStatus& history,
              VisitBudget& budget, bool bounded_work)
      : state_(state),
        index_(index),
        history_(history),
        budget_(budget),
        bounded_work_(bounded_work) {}

  using Visitor =
      std::function<bool(std::string_view key, const RecordHead& head, ValueView value)>;

  Checked<std::optional<SharedRecord>> Get(std::string_view key, bool with_value) const;
  Checked<> ForEach(const wire::KeyRange& range, bool with_values, const Visitor& visit) const;
  // Also visits keys that were absent at `index` and have changed since. May refuse with
  // kNoHistory, kFutureIndex or kCompacted.
  Checked<> ForEachAsOf(const wire::KeyRange& range, raft::Index index, bool with_values,
                        const std::function<bool(const PastKey&)>& visit) const;
  // Visits the changes of all keys that have history. `from` must be above the floor.
  Checked<> ForEachChange(
      ChangePosition from,
      const std::function<bool(ChangePosition at, std::string_view key)>& visit) const;

  const HistoryStatus& history() const { return history_; }
  VisitBudget& budget() const { return budget_; }

 private:
  Checked<> VisitAsOf(std::string_view key, raft::Index index, bool with_value,
                      const std::function<bool(const PastKey&)>& visit) const;
  Checked<> ScanAsOf(const wire::KeyRange& range, raft::Index index, bool with_values,
                     const std::function<bool(const PastKey&)>& visit) const;
  bool HasOutdatedVersion(std::string_view key, const RecordHead& head) const;

  const ReadableState& state_;
  const raft::Index index_;
  const HistoryStatus& history_;
  VisitBudget& budget_;
  const bool bounded_work_;
};

}  // namespace quorate::storage
