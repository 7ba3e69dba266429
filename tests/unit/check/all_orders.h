// The exhaustive search for an order, against which the tests compare the checker's searches.
#pragma once

#include <cstddef>
#include <vector>

#include "jepsen/check/history/history.h"
#include "jepsen/check/linearizability/stepper.h"

namespace quorate::check {

// Tries every order of every subset that leaves out only what has no answer.
class AllOrders {
 public:
  explicit AllOrders(const std::vector<Operation>& operations, Stepper& stepper)
      : operations_(operations), stepper_(stepper), done_(operations.size()) {}

  bool Exists(State state) {
    bool all = true;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      if (done_[i]) continue;
      all = all && operations_[i].returned == kNever;
      if (!MayBeNext(i)) continue;
      const auto next = stepper_.Step(state, operations_[i]);
      if (!next) continue;
      done_[i] = true;
      const bool exists = Exists(*next);
      done_[i] = false;
      if (exists) return true;
    }
    return all;
  }

 private:
  bool MayBeNext(std::size_t i) const {
    for (std::size_t j = 0; j < operations_.size(); ++j) {
      if (!done_[j] && j != i && operations_[j].returned < operations_[i].invoked) return false;
    }
    return true;
  }

  const std::vector<Operation>& operations_;
  Stepper& stepper_;
  std::vector<bool> done_;
};

}  // namespace quorate::check
