#include "base/situation_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <span>

#include "base/situation.h"

namespace quorate {
namespace {

// The file is an array of these, sorted by name. Each fills one cache line.
struct SituationSlot {
  char name[56];  // padded with zeros
  std::uint64_t count;

  int Compare(const char* other) const { return std::strncmp(name, other, sizeof name); }
};

std::span<SituationSlot> situation_slots;

// A name without a slot is ignored, so a test can run the programs of another release.
void CountInSlot(const char* name) {
  const auto precedes = [name](const SituationSlot& slot) { return slot.Compare(name) < 0; };
  const auto slot = std::partition_point(situation_slots.begin(), situation_slots.end(), precedes);
  if (slot == situation_slots.end() || slot->Compare(name) != 0) return;
  __atomic_fetch_add(&slot->count, 1, __ATOMIC_RELAXED);
}

std::span<SituationSlot> MapSlots(const char* path) {
  const int file = open(path, O_RDWR | O_CLOEXEC);
  if (file < 0) return {};
  struct stat status{};
  const std::size_t bytes =
      fstat(file, &status) == 0 ? static_cast<std::size_t>(status.st_size) : 0;
  void* const mapped = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
  if (mapped == MAP_FAILED) return {};
  return {static_cast<SituationSlot*>(mapped), bytes / sizeof(SituationSlot)};
}

}  // namespace

void CountSituationsIfRequested() {
  const char* const path = std::getenv("QUORATE_SITUATIONS");
  if (path == nullptr) return;
  situation_slots = MapSlots(path);
  if (situation_slots.empty()) return;
  count_situation = CountInSlot;
  CountInSlot("processes");  // distinguishes a calm test from programs that do not count
}

}  // namespace quorate
