// Preloaded into a node under test (LD_PRELOAD), to do what cannot be done from outside, or only by
// root: bend CLOCK_BOOTTIME, by which nodes time everything, let syncs take longer, pause the apply
// thread, and let the process die in the middle of a write.
//
// The harness says what in a file that both have mapped, named by QUORATE_HOOK.
// jepsen/nemesis/_hook.py is the other end and has the same layout.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <mutex>

#include "jepsen/hook/file_hang.h"

namespace {

// The clock shows: true time + shift + (true time - since) * rate.
struct Bend {
  std::int64_t since_ns;
  std::int64_t shift_ns;
  double rate;  // how much faster it runs: 0.001 is a thousandth
};

struct Orders {
  std::atomic<std::uint64_t> active;  // which bend counts; the harness prepares the other one
  Bend bends[2];
  // Not 0: the next long write is the last, and this decides which part is done.
  std::atomic<std::uint64_t> tear;
  std::atomic<std::int64_t> sync_takes_ns;  // longer than it does
  std::atomic<std::int64_t> apply_pause_ns;
  // How often each kind of order has taken effect.
  std::atomic<std::uint64_t> clock_bends;
  std::atomic<std::uint64_t> torn_writes;
  std::atomic<std::uint64_t> slow_syncs;
  std::atomic<std::uint64_t> apply_pauses;
};

constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::size_t kSector = 512;  // what a disk writes whole or not at all

Orders* Map() {
  const char* path = std::getenv("QUORATE_HOOK");
  const int file = path != nullptr ? open(path, O_RDWR | O_CLOEXEC) : -1;
  if (file < 0) return nullptr;
  void* mapped = mmap(nullptr, sizeof(Orders), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
  return mapped == MAP_FAILED ? nullptr : static_cast<Orders*>(mapped);
}

Orders* Given() {
  static Orders* const orders = Map();
  return orders;
}

template <typename Function>
Function* Next(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

std::int64_t Bent(std::int64_t now, const Bend& bend) {
  const double gained = static_cast<double>(now - bend.since_ns) * bend.rate;
  return now + bend.shift_ns + static_cast<std::int64_t>(gained);
}

// What the process has been shown. It cannot notice a step back that it slept through, and nobody
// promises that (docs/internals/consistency-proofs.md): such a step waits for the reading after the next.
class ShownClock {
 public:
  std::int64_t Read(std::int64_t now, const Bend& ordered) {
    const std::lock_guard lock(mutex_);
    const std::int64_t before = Bent(now, bend_);
    const std::int64_t after = Bent(now, ordered);
    const bool unseen = after < before - kStep && after >= latest_;
    if (!unseen && bend_.since_ns != ordered.since_ns) ++Given()->clock_bends;
    if (!unseen) bend_ = ordered;
    latest_ = unseen ? before : after;
    return latest_;
  }

 private:
  static constexpr std::int64_t kStep = 1'000'000;  // less is a clock that runs slower

  std::mutex mutex_;
  Bend bend_{};
  std::int64_t latest_ = std::numeric_limits<std::int64_t>::max();  // nothing yet
};

// More than one sector: a disk that loses its power may do it by halves.
bool Divisible(off_t offset, std::size_t size) {
  return static_cast<std::size_t>(offset) % kSector + size > kSector;
}

// Writes sectors of the seed's choosing, and ends.
[[noreturn]] void Tear(int file, const char* data, std::size_t size, off_t offset,
                       std::uint64_t seed) {
  const auto write = Next<ssize_t(int, const void*, std::size_t, off_t)>("pwrite64");
  while (size > 0) {
    const std::size_t piece = std::min(size, kSector - static_cast<std::size_t>(offset) % kSector);
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    if (seed >> 63 != 0) static_cast<void>(write(file, data, piece, offset));
    data += piece;
    size -= piece;
    offset += static_cast<off_t>(piece);
  }
  kill(getpid(), SIGKILL);
  for (;;) pause();
}

ssize_t Write(int file, const void* data, std::size_t size, off_t offset) {
  static const auto write = Next<ssize_t(int, const void*, std::size_t, off_t)>("pwrite64");
  quorate::hook::HangIfOrdered(quorate::hook::FileCall::kWrite, file);
  Orders* orders = Given();
  if (orders != nullptr && Divisible(offset, size) &&
      orders->tear.load(std::memory_order_relaxed) != 0) {
    if (const std::uint64_t seed = orders->tear.exchange(0)) {
      ++orders->torn_writes;
      Tear(file, static_cast<const char*>(data), size, offset, seed);
    }
  }
  return write(file, data, size, offset);
}

int Sync(int file, const char* how) {
  quorate::hook::HangIfOrdered(quorate::hook::FileCall::kSync, file);
  const Orders* orders = Given();
  const std::int64_t longer = orders == nullptr ? 0 : orders->sync_takes_ns.load();
  if (longer > 0) {
    ++Given()->slow_syncs;
    const timespec time{longer / kSecond, longer % kSecond};
    syscall(SYS_nanosleep, &time, nullptr);  // libfaketime would bend this too
  }
  return Next<int(int)>(how)(file);
}

// Imitates preemption between two critical sections of the apply thread, before one lock in eight.
// Other threads return before Given(), whose first call may take locks itself.
void MaybePauseApply() {
  thread_local unsigned seed = 1;
  if (rand_r(&seed) % 8 != 0) return;
  char name[16] = {};
  if (prctl(PR_GET_NAME, name) != 0 || std::strcmp(name, "apply") != 0) return;
  const Orders* orders = Given();
  const std::int64_t pause = orders == nullptr ? 0 : orders->apply_pause_ns.load();
  if (pause == 0) return;
  ++Given()->apply_pauses;
  const timespec time{pause / kSecond, pause % kSecond};
  syscall(SYS_nanosleep, &time, nullptr);
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* out) noexcept {
  static const auto real = Next<int(clockid_t, timespec*)>("clock_gettime");
  const int result = real(clock, out);
  if (clock != CLOCK_BOOTTIME || result != 0 || Given() == nullptr) return result;
  const Orders& orders = *Given();
  const Bend& bend = orders.bends[orders.active.load(std::memory_order_acquire) % 2];
  static ShownClock clock_shown;
  const std::int64_t shown = clock_shown.Read(out->tv_sec * kSecond + out->tv_nsec, bend);
  out->tv_sec = shown / kSecond;
  out->tv_nsec = shown % kSecond;
  return 0;
}

// Past libfaketime, for the nemeses of the wall clock: it takes "at once" (an absolute time of 1
// ns) for a moment that its offset must be taken from, and the timer never fires.
int timerfd_settime(int timer, int flags, const itimerspec* when, itimerspec* before) noexcept {
  return static_cast<int>(syscall(SYS_timerfd_settime, timer, flags, when, before));
}

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  static std::atomic<int (*)(pthread_mutex_t*)> real{nullptr};  // no guard: that might take a lock
  if (real == nullptr) real = Next<int(pthread_mutex_t*)>("pthread_mutex_lock");
  MaybePauseApply();
  return real.load()(mutex);
}

int fdatasync(int file) {
  return Sync(file, "fdatasync");
}

int fsync(int file) {
  return Sync(file, "fsync");
}

ssize_t pwrite(int file, const void* data, std::size_t size, off_t offset) {
  return Write(file, data, size, offset);
}

ssize_t pwrite64(int file, const void* data, std::size_t size, off64_t offset) {
  return Write(file, data, size, offset);
}

}  // extern "C"
