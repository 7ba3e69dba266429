// Entropy comes from the seed, and facts about the real machine are hidden or fixed.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "jepsen/simulator/library/shared_calls.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

constexpr long kProcessors = 2;
constexpr long kMemoryPages = 1 << 21;  // 8 GiB

}  // namespace

bool IsHiddenFile(const char* path) {
  const std::string_view name = path;
  return name.starts_with("/sys/") ||
         (name.starts_with("/proc/") && !name.starts_with("/proc/self/fd/"));
}

extern "C" {

long GetRandom(unsigned char* data, std::size_t size) {
  std::generate_n(data, size,
                  [] { return static_cast<unsigned char>(JoinedWorld().entropy.Next()); });
  return static_cast<long>(size);
}

int GetEntropy(unsigned char* data, std::size_t size) {
  GetRandom(data, size);
  return 0;
}

// std::random_device would use an instruction of the processor.
unsigned RandomWord() {
  return static_cast<unsigned>(JoinedWorld().entropy.Next());
}

int DoNothing() {
  return 0;
}

int GetUsage(int /*who*/, rusage* usage) {
  *usage = {};
  return 0;
}

long GetConfiguration(int name) {
  if (name == _SC_NPROCESSORS_ONLN || name == _SC_NPROCESSORS_CONF) return kProcessors;
  return name == _SC_PHYS_PAGES ? kMemoryPages : QUORATE_REAL(sysconf)(name);
}

long CountProcessors() {
  return kProcessors;
}

// The product and RocksDB read /proc and /sys only through stdio and std::ifstream.
std::FILE* OpenStream(const char* path, const char* mode) {
  if (IsHiddenFile(path)) {
    errno = ENOENT;
    return nullptr;
  }
  return QUORATE_REAL(fopen)(path, mode);
}

}  // extern "C"

QUORATE_REPLACE(getrandom, GetRandom);
QUORATE_REPLACE(getentropy, GetEntropy);
QUORATE_REPLACE(arc4random_buf, GetEntropy);
QUORATE_REPLACE(_ZNSt13random_device9_M_getvalEv, RandomWord);
QUORATE_REPLACE(_ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE,
                DoNothing);
QUORATE_REPLACE(_ZNSt13random_device7_M_finiEv, DoNothing);
QUORATE_REPLACE(sched_getcpu, DoNothing);
QUORATE_REPLACE(sched_setscheduler, DoNothing);
QUORATE_REPLACE(setpriority, DoNothing);
QUORATE_REPLACE(getrusage, GetUsage);
QUORATE_REPLACE(sysconf, GetConfiguration);
QUORATE_REPLACE(get_nprocs, CountProcessors);
QUORATE_REPLACE(fopen, OpenStream);
QUORATE_REPLACE(fopen64, OpenStream);

}  // namespace quorate::whole
