// A library that is preloaded into GCC, and requests huge pages for all anonymous memory. GCC's
// garbage collector bypasses malloc(), so the C library's setting for huge pages does not reach it.
#include <sys/mman.h>

extern "C" void* mmap(void* address, size_t size, int access, int flags, int file,
                      off_t offset) noexcept {
  void* const mapped = mmap64(address, size, access, flags, file, offset);
  if (mapped != MAP_FAILED && (flags & MAP_ANONYMOUS) != 0) madvise(mapped, size, MADV_HUGEPAGE);
  return mapped;
}
