#include "jepsen/simulator/launcher/watchdog.h"

#include <fstream>
#include <utility>

namespace quorate::whole {
namespace {

constexpr int kMaxSleeping = 15'000 / Watchdog::kIntervalMs;
constexpr int kMaxComputing = 300'000 / Watchdog::kIntervalMs;

std::string FirstLine(const std::string& path) {
  std::string line;
  std::ifstream file(path);
  std::getline(file, line);
  return line;
}

}  // namespace

std::string Watchdog::Check(const World& world) {
  if (const std::uint64_t hash = world.hash; std::exchange(hash_, hash) != hash) {
    sleeping_ = computing_ = 0;
    return {};
  }
  const Thread& thread = *world.running;
  const std::string process = "/proc/" + std::to_string(thread.process->pid);
  const std::string task =
      thread.tid == 0 ? process : process + "/task/" + std::to_string(thread.tid);
  const std::string status = FirstLine(task + "/stat");
  const std::string name =
      "thread " + FirstLine(task + "/comm") + " of " + FirstLine(process + "/comm");
  if (status.find(") S ") != std::string::npos && ++sleeping_ > kMaxSleeping) {
    const std::string call = FirstLine(task + "/syscall");
    return name + " is blocked in system call " + call.substr(0, call.find(' ')) +
           ", which is not simulated";
  }
  // The harness's checkers may compute for a long time.
  if (status.find(") R ") != std::string::npos && thread.process->role != Process::Role::kHarness &&
      ++computing_ > kMaxComputing) {
    return name + " seems to be in an endless loop";
  }
  return {};
}

}  // namespace quorate::whole
