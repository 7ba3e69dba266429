// Computing takes no virtual time, so a simulation cannot see how long a command occupies its
// thread. This call reports the work, and the simulation lets the time pass if a test asks for it.
#pragma once

#include <cstdint>

// Null unless the simulation's library is preloaded (jepsen/simulator/library/work.cc).
extern "C" [[gnu::weak, gnu::visibility("default")]] void SimulationChargeWork(std::uint64_t rows,
                                                                               std::uint64_t bytes);

namespace quorate {

// Outside a simulation, this costs one load and one predictable branch.
inline void ChargeSimulatedWork(std::uint64_t rows, std::uint64_t bytes) {
  if (SimulationChargeWork != nullptr) SimulationChargeWork(rows, bytes);
}

}  // namespace quorate
