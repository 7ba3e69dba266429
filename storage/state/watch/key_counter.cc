#include "storage/state/watch/key_counter.h"

#include <memory>
#include <utility>

#include "storage/state/state_machine.h"

namespace quorate::storage {

std::optional<KeyCount> KeyCounter::Step(const StateMachine& state, raft::Time as_of) {
  if (!resume_ && first_index_ == state.applied().index) return KeyCount{count_.keys, true, as_of};
  const std::unique_ptr<StateView> view = state.BulkView();
  const raft::Index index = view->at().index;
  if (!resume_) {
    count_ = {.as_of = as_of};
    first_index_ = index;
    resume_.emplace();
  }
  count_.exact = first_index_ == index;
  for (std::size_t i = 0; resume_ && i < parts_per_step_; ++i) {
    Work work;
    const auto counted = ranges_.Count({*view, state.changes(), index, 0, *resume_, ""}, work);
    if (!counted) state.NoteReadError(counted.error());
    std::optional<RangeCounter::Part> part = counted.value_or(std::nullopt);
    if (!part) break;
    count_.keys += part->count;
    resume_ = std::move(part->resume);
  }
  return resume_ ? std::nullopt : std::optional(count_);
}

}  // namespace quorate::storage
