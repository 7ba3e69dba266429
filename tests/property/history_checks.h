// Compares the reads of history and leases with the model. Differences are test failures.
#pragma once

#include <random>

#include "storage/state/state_machine.h"
#include "storage/state/watch/deleted_keys.h"
#include "tests/property/model/state_model.h"
#include "tests/property/timeline.h"

namespace quorate::property {

// Checks descending scans of the current state. Also checks gets, scans in both orders, versions
// and watch pages for a random range and a random past index. Other threads may apply and flush
// meanwhile.
void CheckPast(const storage::StateMachine& state, const Timeline& timeline,
               std::mt19937_64& random);
// Checks a scan that asks `log` for the deleted keys, and one that searches the past rows, for a
// random range and a random past index, in both orders. Returns whether the log knew the keys.
bool CheckRecentScan(const storage::StateView& view, const storage::ChangeLog& log,
                     const Timeline& timeline, storage::DeletionIndex& deletions,
                     std::mt19937_64& random);
// Checks the history's counters and what each user sees of the leases. `state` must have applied
// the same entries as `model`.
void CheckHistoryAndLeases(storage::StateMachine& state, const StateModel& model);

}  // namespace quorate::property
