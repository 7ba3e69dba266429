#include "src/memory/allocator.h"

#include <malloc.h>
#include <pthread.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <new>

namespace quorate::memory {

// Null unless the program has jemalloc.
int JemallocControl(const char* name, void* old_value, std::size_t* old_bytes, void* new_value,
                    std::size_t new_bytes) asm("mallctl") __attribute__((weak));
// jemalloc calls these in place of the C library. cmake/Jemalloc.cmake gives the reason.
int ReadAllocatorClock(clockid_t clock, timespec* time) asm("jemalloc_clock_gettime");
int InitAllocatorCondition(
    pthread_cond_t* condition,
    const pthread_condattr_t* null_attributes) asm("jemalloc_pthread_cond_init");
long CallKernelForAllocator(long number, long first, long second,
                            long third) asm("jemalloc_syscall");

namespace {

std::atomic<std::int64_t> allocator_clock_ms{0};

// In a command, the arena 4096 stands for all arenas.
void CommandJemalloc(const char* command) {
  if (JemallocControl != nullptr) JemallocControl(command, nullptr, nullptr, nullptr, 0);
}

}  // namespace

int ReadAllocatorClock(clockid_t /*clock*/, timespec* time) {
  const std::int64_t ms = allocator_clock_ms.load(std::memory_order_relaxed);
  *time = {ms / 1'000, ms % 1'000 * 1'000'000};
  return 0;
}

int InitAllocatorCondition(pthread_cond_t* condition,
                           const pthread_condattr_t* /*null_attributes*/) {
  new (condition) pthread_cond_t PTHREAD_COND_INITIALIZER;
  return 0;
}

#ifdef __x86_64__
// jemalloc only opens, reads, writes and closes files in this way.
long CallKernelForAllocator(long number, long first, long second, long third) {
  asm volatile("syscall"
               : "+a"(number)
               : "D"(first), "S"(second), "d"(third)
               : "rcx", "r11", "memory");
  if (number < 0) errno = static_cast<int>(-number);
  return number < 0 ? -1 : number;
}
#endif

// By default, glibc raises its threshold for separate mappings up to 32 MiB, and keeps twice that
// at the top of each arena, where trimming does not reach. Only a large budget can afford this.
void ConfigureAllocator([[maybe_unused]] std::uint64_t budget) {
#ifdef __GLIBC__
  constexpr std::uint64_t kLargeBudgetBytes = std::uint64_t{4} << 30;
  if (budget >= kLargeBudgetBytes) return;
  const auto threshold = static_cast<int>(budget / 512);
  ::mallopt(M_MMAP_THRESHOLD, threshold);
  ::mallopt(M_TRIM_THRESHOLD, 2 * threshold);
#endif
}

void ReleaseFreePages() {
  CommandJemalloc("arena.4096.purge");
#ifdef __GLIBC__
  ::malloc_trim(0);
#endif
}

void ReleaseIdlePages() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  allocator_clock_ms.store(now / std::chrono::milliseconds(1), std::memory_order_relaxed);
  CommandJemalloc("arena.4096.decay");
}

}  // namespace quorate::memory
