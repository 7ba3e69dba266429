// Charges virtual time for the work that a node reports.
#include <cstdint>

#include "base/simulated_work.h"
#include "jepsen/simulator/library/turn.h"

// The thread sleeps as if it had a core of its own, because Spend() would stop all other threads.
extern "C" void SimulationChargeWork(std::uint64_t rows, std::uint64_t bytes) {
  namespace whole = quorate::whole;
  const whole::WorkTimes& times = whole::ThisMachine().work_times;
  const whole::Time time = times.per_row * static_cast<std::int64_t>(rows) +
                           times.per_byte * static_cast<std::int64_t>(bytes);
  if (time == whole::Time(0)) return;
  whole::Self()->cpu_time += time;
  whole::SleepFor(time);
}
