// The functions that the harness calls through jepsen/simulated.py.

#include "tests/whole/library/turn.h"

namespace quorate::whole {

extern "C" [[gnu::visibility("default")]] void QuorateSimulationStartHistory() {
  World& world = JoinedWorld();
  if (world.halt_after != kNever) world.halt_at = Now() + world.halt_after;
}

}  // namespace quorate::whole
