// Tells the user if a list of several reads does not show one state. Leases and sessions have
// neither cursors nor history, so their lists cannot stay in the state of their first page.
#pragma once

#include <cstdint>

#include "quorate/token.h"

namespace quorate::tools {

class ListStates {
 public:
  // Counts the state of a page. An empty token stands for an unknown one.
  void Add(const Token& position);
  std::uint64_t count() const { return count_; }
  // Prints a note on stderr, also with --json, if there is more than one.
  void PrintNote() const;

 private:
  Token last_;
  std::uint64_t count_ = 0;
};

}  // namespace quorate::tools
