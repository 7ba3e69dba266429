// The functions that the harness calls through jepsen/simulated.py.
#include <cstdint>

#include "jepsen/simulator/library/power_cut.h"
#include "jepsen/simulator/library/turn.h"

namespace quorate::whole {

#pragma GCC visibility push(default)
extern "C" {

void SimulationStartHistory() {
  World& world = TheWorld();
  if (world.halt_after != kNever) world.halt_at = Now() + world.halt_after;
}

void SimulationTrackDisk(MachineId machine) {
  TheWorld().machines[machine].disk.tracked = true;
}

void SimulationHangDisk(MachineId machine, int hanging) {
  TheWorld().machines[machine].disk.hanging = hanging != 0;
}

void SimulationFailDisk(MachineId machine) {
  TheWorld().machines[machine].disk.failing = true;
}

void SimulationFailDiskCall(MachineId machine, int number) {
  TheWorld().machines[machine].disk.fails_in = number;
}

int SimulationDiskCallsLeft(MachineId machine) {
  return static_cast<int>(TheWorld().machines[machine].disk.fails_in);
}

// Also resumes a disk that has stopped.
void SimulationSetDiskBreakpoint(MachineId machine, int counted_calls, int number) {
  TheWorld().machines[machine].disk.breakpoint = {counted_calls, number};
}

int SimulationDiskStoppedAt(MachineId machine) {
  return TheWorld().machines[machine].disk.breakpoint.stopped_at;
}

// A negative number makes space again.
void SimulationFillDisk(MachineId machine, int free_bytes) {
  Disk& disk = TheWorld().machines[machine].disk;
  disk.full = free_bytes >= 0;
  disk.free_bytes = disk.full ? free_bytes : Disk().free_bytes;
}

// The caller then kills the node.
void SimulationCutPower(MachineId machine) {
  TheWorld().machines[machine].powered = false;
}

void SimulationRestorePower(MachineId machine, const char* data_directory) {
  LoseUnsynced(machine, data_directory);
  TheWorld().machines[machine].powered = true;
  TheWorld().machines[machine].disk = {.tracked = true};
}

void SimulationSetWallClock(MachineId machine, int shift_seconds, double rate) {
  TheWorld().machines[machine].clock = {1s * shift_seconds, rate, Now()};
}

void SimulationSetWorkTimes(MachineId machine, int row_ns, int byte_ns) {
  TheWorld().machines[machine].work_times = {1ns * row_ns, 1ns * byte_ns};
}

void SimulationSetLink(MachineId from, MachineId to, Passage passage, int delay_us, int jitter_us,
                       unsigned lost_per_million, int bytes_per_second) {
  TheWorld().network.links().Set(
      from, to, {passage, 1us * delay_us, 1us * jitter_us, lost_per_million, bytes_per_second});
}

// Lasts until the next SimulationSetLink().
void SimulationSetMaxPacket(MachineId from, MachineId to, unsigned bytes) {
  TheWorld().network.links().Of({from, to}).max_packet = bytes;
}

int SimulationCarriedKilobytes(MachineId from, MachineId to) {
  return static_cast<int>(TheWorld().network.links().Of({from, to}).carried_bytes / 1000);
}

void SimulationSilenceConnections(MachineId from, std::uint16_t port) {
  TheWorld().network.SilenceConnections(from, port);
}

void SimulationSetPort(std::uint16_t port, Passage passage) {
  TheWorld().network.links().SetPort(port, passage);
}

void SimulationResetConnections(MachineId from, MachineId to) {
  TheWorld().network.ResetConnections(from, to);
}

}  // extern "C"
#pragma GCC visibility pop

}  // namespace quorate::whole
