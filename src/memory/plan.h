// src/memory: a node's memory budget (--memory). Reading order:
//
//   plan.h          this file: divides the budget between purposes
//   pool.h          the part for the requests and replies of all ports
//   policy.h        the rules for sharing that part
//   account.h       one connection's share
//   acquire.h       the wait for memory (precedence.h: for large replies)
//   payload.h       a reply and its memory
//   heap_trimmer.h  returns freed memory to the kernel
#pragma once

#include <cstdint>
#include <optional>

namespace quorate::memory {

inline constexpr std::uint64_t kMinBudgetBytes = std::uint64_t{384} << 20;

// The sizes that the operator has set. The others follow from the budget.
struct Sizes {
  std::optional<std::uint64_t> budget{};
  std::optional<std::uint64_t> record_cache{};
  std::optional<std::uint64_t> memtable{};
  std::optional<std::uint64_t> recent_changes{};
  std::optional<std::uint64_t> native_clients{};
};

// All sizes are in bytes.
struct Plan {
  std::uint64_t budget = 0;
  std::uint64_t record_cache = 0;
  std::uint64_t block_cache = 0;
  std::uint64_t memtable = 0;        // the size of one
  std::uint64_t recent_changes = 0;  // for watches
  std::uint64_t replication = 0;     // log entries that are not yet replicated and applied
  std::uint64_t sessions = 0;        // and their cached responses
  std::uint64_t clients = 0;
  std::uint64_t native_clients = 0;  // the part of `clients` that the native port may use
  std::uint64_t reserve = 0;         // for keep-alives, health checks and administration
  std::uint64_t runtime = 0;  // code, stacks, the allocator, compactions and executing commands

  // The most that all memtables hold together.
  std::uint64_t memtables() const;
  // The sum of all purposes. It exceeds `budget` if the operator's sizes do not fit.
  std::uint64_t total() const;
};

// `available` is the machine's memory or the cgroup's limit. A budget that the operator has not set
// is three quarters of that, or whatever the other sizes need.
Plan MakePlan(const Sizes& sizes, std::uint64_t available);

}  // namespace quorate::memory
