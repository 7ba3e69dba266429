// Controls the heap allocator: jemalloc if the program links it (cmake/Jemalloc.cmake), and
// otherwise glibc's. With another allocator these functions do nothing.
#pragma once

#include <cstdint>

namespace quorate::memory {

// Limits the free memory that ReleaseFreePages() cannot reach.
void ConfigureAllocator(std::uint64_t budget);
// Returns all free pages to the kernel.
void ReleaseFreePages();
// Returns the pages that have been free for several seconds. Call it at least once a second.
void ReleaseIdlePages();

}  // namespace quorate::memory
