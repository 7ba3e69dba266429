// The log, with the model's answer to each entry and its state afterwards.
#pragma once

#include <cstddef>
#include <vector>

#include "raft/entry.h"
#include "storage/state/state_machine.h"
#include "tests/property/model_record.h"

namespace quorate::property {

struct Timeline {
  struct Step {
    raft::Entry entry;
    storage::Applied answer;
    Keys keys;
    storage::HistoryStatus history{};
    std::size_t events = 0;  // HashEvents() on a state in memory
  };
  std::vector<Step> steps{1};  // by index

  raft::Index last() const { return steps.size() - 1; }
};

}  // namespace quorate::property
