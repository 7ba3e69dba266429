#include "jepsen/simulator/world/shared_memory.h"

#include <fcntl.h>
#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdlib>

#include "jepsen/simulator/world/kernel.h"

namespace quorate::whole {
namespace {

constexpr char kSharedFile[] = "world";
constexpr std::size_t kSharedBytes = std::size_t{4} << 30;  // Unused pages take no memory.

// Block sizes are powers of two. A new file is full of zeros, which is an empty heap.
struct alignas(64) Heap {
  struct FreeBlock {
    FreeBlock* next;
  };
  std::array<FreeBlock*, 64> free;
  std::size_t used;
};

Heap& TheHeap() {
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  return *reinterpret_cast<Heap*>(kSharedAddress + kWorldBytes);
}

std::size_t SizeClass(std::size_t bytes) {
  return static_cast<std::size_t>(std::bit_width(std::max<std::size_t>(bytes, 32) - 1));
}

}  // namespace

const char* RootDirectory() {
  const char* const root = std::getenv(kRootVariable);
  return root != nullptr ? root : kIsolatedRoot;
}

bool MapSharedMemory(bool create) {
  const long root = Syscall(SYS_open, RootDirectory(), O_PATH);
  const long file = Syscall(SYS_openat, root, kSharedFile, O_RDWR | (create ? O_CREAT : 0), 0600);
  Syscall(SYS_close, root);
  if (file < 0 || (create && Syscall(SYS_ftruncate, file, kSharedBytes) != 0)) return false;
  const long address =
      Syscall(SYS_mmap, kSharedAddress, kSharedBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  Syscall(SYS_close, file);
  return address == kSharedAddress;
}

void* AllocateShared(std::size_t bytes) {
  Heap& heap = TheHeap();
  const std::size_t size_class = SizeClass(bytes);
  if (Heap::FreeBlock*& first = heap.free[size_class]) return std::exchange(first, first->next);
  char* const block = reinterpret_cast<char*>(&heap + 1) + heap.used;
  heap.used += std::size_t{1} << size_class;
  if (heap.used > kSharedBytes - kWorldBytes - sizeof(Heap)) std::abort();
  return block;
}

void FreeShared(void* block, std::size_t bytes) {
  Heap::FreeBlock*& first = TheHeap().free[SizeClass(bytes)];
  first = new (block) Heap::FreeBlock{first};
}

}  // namespace quorate::whole
