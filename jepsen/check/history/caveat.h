// Evidence that a reader or a checker skipped or reinterpreted, and that could change the verdict.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::check {

struct Caveat {
  std::string_view what;  // a string literal that continues "valid, but ..."
  std::string first;      // where it first occurred, or empty if it concerns the whole history
  std::uint64_t count = 0;
};

// Counts one occurrence of `what`.
inline void CountCaveat(std::vector<Caveat>& caveats, std::string_view what,
                        std::string where = {}) {
  const auto known = std::ranges::find(caveats, what, &Caveat::what);
  if (known == caveats.end()) {
    caveats.push_back({.what = what, .first = std::move(where), .count = 1});
  } else {
    ++known->count;
  }
}

}  // namespace quorate::check
