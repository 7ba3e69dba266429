#include "jepsen/simulator/world/world.h"

#include <algorithm>
#include <functional>

namespace quorate::whole {

void World::Record(std::uint64_t event, std::string_view bytes) {
  std::uint64_t mixed = hash.load(std::memory_order_relaxed);
  const auto time = static_cast<std::uint64_t>(scheduler.now().count());
  for (const std::uint64_t word : {time, event, std::hash<std::string_view>()(bytes)}) {
    mixed = Chance(mixed, word).Next();
  }
  hash.store(mixed, std::memory_order_relaxed);
}

Thread* World::ChooseNext() {
  for (;;) {
    const Time next = std::min({network.DeliverDue(), descriptors.FireDue(), scheduler.WakeDue()});
    if (Thread* const thread = scheduler.Pick()) {
      Record(reinterpret_cast<std::uintptr_t>(thread));
      running_since = scheduler.now();
      return thread;
    }
    if (next == kNever) return nullptr;
    scheduler.Advance(next - scheduler.now());
  }
}

void World::GiveTurn(Thread& thread) {
  running = &thread;
  thread.turn.Open();
}

void World::Close(Descriptor& descriptor) {
  if (descriptor.As<Socket>() == nullptr) return descriptors.Remove(descriptor);
  network.Close(descriptor, /*silently=*/!machines[descriptor.owner->machine].powered);
}

void World::Release(Process& process, const Thread* survivor) {
  scheduler.RemoveThreads(process, survivor);
  for (Descriptor* descriptor : descriptors.OwnedBy(process)) Close(*descriptor);
  descriptors.NotifyKernelWaiters();
}

}  // namespace quorate::whole
