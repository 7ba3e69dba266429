// Finds the version that each read of a transaction saw, for the search in serial_order.h.
//
// Lists are reduced to registers. The longest read of a list gives the order of its appends, so
// each of them reads the previous version and writes the next. Any other append writes a version
// that nobody reads.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "jepsen/check/history/history.h"
#include "jepsen/check/isolation/dependencies.h"

namespace quorate::check {

// Transactions that no serial order explains, as positions in the given operations.
struct OrderConflict {
  std::vector<std::uint32_t> transactions;  // the one to look at first, then the others
  std::string sentence;
};

struct ReadSources {
  struct Read {
    std::uint32_t reader = 0;
    std::uint32_t version = 0;
    std::uint32_t shown_by = 0;  // the reader, or for an append, the reader of the longest list
  };
  // The value that a transaction left in a key, or the key's initial value.
  struct Version {
    std::uint32_t key = 0;
    std::uint32_t writer = kNoTransaction;
    std::vector<Read> reads;  // the reader that began last comes first
  };
  struct Transaction {
    std::vector<Read> reads;            // excluding reads of its own writes
    std::vector<std::uint32_t> writes;  // versions, one for each key
  };

  std::vector<Transaction> transactions;        // by position in the operations
  std::vector<Version> versions;                // those of one key are adjacent
  std::vector<std::uint32_t> initial_versions;  // by key
  // Reads with several possible sources were left out: their value was written twice, or their key
  // is both written and appended to.
  bool omits_reads = false;
  // A read without any possible source. If it is set, the other fields are incomplete.
  std::optional<OrderConflict> impossible_read;
};

// `operations` are the transactions of one object that did not fail.
ReadSources FindReadSources(History& history, std::span<const Operation> operations);

}  // namespace quorate::check
