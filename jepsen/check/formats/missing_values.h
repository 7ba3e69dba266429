// Finds histories that record their values in a field other than :value. All their values would be
// read as nil, and so agree with each other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "jepsen/check/formats/edn.h"
#include "jepsen/check/history/history.h"

namespace quorate::check {

class MissingValues {
 public:
  struct Problem {
    std::uint64_t line = 0;
    std::string message;
  };

  explicit MissingValues(History& history) : history_(history) {}

  // `op` is an element of the history's operations, and `event` the map that describes it.
  void Invoked(const Operation& op, const Edn& event);
  void Completed(const Operation& op, const Edn& event);

  // After the last event: the reason to reject the history, if any.
  std::optional<Problem> Find() const;

 private:
  std::size_t PositionOf(const Operation& op) const;

  History& history_;
  std::map<std::size_t, Problem> writes_;  // by position
  // A single read may omit the value of an absent key, so this counts only if all reads do.
  std::optional<Problem> first_read_;
  bool some_read_has_value_ = false;
};

}  // namespace quorate::check
