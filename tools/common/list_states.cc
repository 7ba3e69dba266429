#include "tools/common/list_states.h"

#include <iostream>

#include "tools/common/output.h"

namespace quorate::tools {

void ListStates::Add(const Token& position) {
  if (!position || position != last_) ++count_;
  last_ = position;
}

void ListStates::PrintNote() const {
  if (count_ <= 1) return;
  std::cout.flush();
  PrintError("this list combines " + Grouped(count_) +
             " reads at different times, so it may not show one state");
}

}  // namespace quorate::tools
