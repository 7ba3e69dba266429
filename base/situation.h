// Counters at the rare side of safety rules, like FoundationDB's code probes. They tell a partition
// test which dangerous situations it has created. jepsen/situations.py describes each name.
//
// Include this file only from .cc files, so that a new counter recompiles one file.
#pragma once

namespace quorate {

// Null unless a test counts. It is set before any thread starts (base/situation_file.h).
inline void (*count_situation)(const char* name) = nullptr;

}  // namespace quorate

// Counts the situation if the condition holds. The condition is evaluated only while a test counts,
// so it must have no side effect. Otherwise the cost is one load and one predictable branch.
#define QUORATE_SITUATION_IF(name, ...)                                        \
  (__builtin_expect(::quorate::count_situation != nullptr, 0) && (__VA_ARGS__) \
       ? ::quorate::count_situation(name)                                      \
       : static_cast<void>(0))

#define QUORATE_SITUATION(name) QUORATE_SITUATION_IF(name, true)
