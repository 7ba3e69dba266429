// Counters on the library's recovery paths, which tell a partition test what it has exercised.
// jepsen/situations.py describes each name. Include this file only from .cc files.
#pragma once

namespace quorate::internal {

// Only the programs of the test harness set this, before any thread starts.
inline void (*count_client_situation)(const char* name) = nullptr;

}  // namespace quorate::internal

// The condition is evaluated only while a test counts, so it must have no side effect. Otherwise
// the cost is one load and one predictable branch.
#define QUORATE_CLIENT_SITUATION_IF(name, ...)                                                  \
  (__builtin_expect(::quorate::internal::count_client_situation != nullptr, 0) && (__VA_ARGS__) \
       ? ::quorate::internal::count_client_situation(name)                                      \
       : static_cast<void>(0))

#define QUORATE_CLIENT_SITUATION(name) QUORATE_CLIENT_SITUATION_IF(name, true)
