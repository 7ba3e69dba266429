// Assertions of the client library. Only Quorate's own test programs check them, because a library
// must not abort its user's process.
#pragma once

namespace quorate::internal {

// Only test programs set this, before any thread starts. It does not return.
inline void (*on_client_assert_failed)(const char* condition, const char* why, const char* file,
                                       int line) = nullptr;

}  // namespace quorate::internal

// `why` states the invariant. The condition is evaluated only in test programs, so it must have no
// side effect. Otherwise the cost is one load and one predictable branch.
#define QUORATE_CLIENT_ASSERT(condition, why)                                                   \
  (__builtin_expect(::quorate::internal::on_client_assert_failed != nullptr, 0) && !(condition) \
       ? ::quorate::internal::on_client_assert_failed(#condition, why, __FILE__, __LINE__)      \
       : static_cast<void>(0))
