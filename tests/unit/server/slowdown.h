// The factor for the deadlines of tests that move many megabytes. A build with sanitizers copies
// them slowly, and cannot run on virtual time.
#pragma once

namespace quorate::server {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr int kSanitizerSlowdown = 10;
#else
inline constexpr int kSanitizerSlowdown = 1;
#endif

}  // namespace quorate::server
