#include "client/testing/relay/native_runs.h"

#include <cstddef>

namespace quorate::testing::internal {
namespace {

bool MayShareAKey(const RequestFacts& one, const RequestFacts& other) {
  for (const KeySet* keys : {&one.read, &one.compared, &one.written}) {
    if (!keys->Avoids(other.read) || !keys->Avoids(other.compared) ||
        !keys->Avoids(other.written)) {
      return true;
    }
  }
  return false;
}

}  // namespace

bool NativeRuns::Admit(std::uint16_t flags, const RequestFacts& write) {
  const std::size_t stream = wire::StreamOfWrite(flags);
  Run& run = runs_[stream];
  if (stream == 0 || (flags & wire::kFlagStartsRun) != 0) run = Run();
  if (run.stopped) return false;
  for (const Delayed& earlier : run.delayed) {
    if (MayShareAKey(earlier.facts, write)) earlier.end.wait();
  }
  return true;
}

// A promise that is destroyed makes its future ready.
std::shared_ptr<void> NativeRuns::Delay(std::uint16_t flags, const RequestFacts& write) {
  auto end = std::make_shared<std::promise<void>>();
  runs_[wire::StreamOfWrite(flags)].delayed.push_back({write, end->get_future()});
  return end;
}

}  // namespace quorate::testing::internal
