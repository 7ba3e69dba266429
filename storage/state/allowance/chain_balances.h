// Remembers each chain's balance: the allowance that its commands have left unspent. The chain's
// next command may use it, so a sender reserves its average cost and not its largest.
// A negative balance is a debt, which later commands repay before any of them can use more than its
// own allowance.
//
//   row                    value
//   session/unspent/PAGE   an i32 for each of the page's chains. A page of zeros has no row
//
// Almost every command changes a balance. Leaders number their chains densely, so with pages a
// batch usually writes one row, however many senders it serves.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "storage/state/key_space.h"

namespace quorate::storage {

// Applier thread only.
class ChainBalances {
 public:
  static constexpr std::string_view kRowPrefix = "session/unspent/";
  static constexpr std::uint32_t kChainsPerPage = 32;  // part of the data format

  // `name` starts with kRowPrefix. Returns false if the row is malformed.
  bool LoadRow(std::string_view name, std::string_view value);
  // Stores the pages that have changed since the last call.
  void WriteRows(KeySpace& rows);

  std::int32_t Get(std::uint32_t chain) const;
  void Set(std::uint32_t chain, std::int32_t balance);

 private:
  using Balances = std::array<std::int32_t, kChainsPerPage>;
  struct Page {
    Balances balances{};
    bool changed = false;
  };

  std::map<std::uint64_t, Page> pages_;
  std::vector<std::uint64_t> changed_pages_;
};

}  // namespace quorate::storage
