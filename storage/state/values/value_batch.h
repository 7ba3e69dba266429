// The separate values that a cursor will need next, which are loaded together.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/state/values/value_store.h"

namespace quorate::storage {

class ValueBatch {
 public:
  ValueBatch(Family family, std::size_t max_values) : family_(family), max_values_(max_values) {}

  // Call it for each upcoming record or row, with its stored size and the reference that it holds.
  void Add(std::string_view name, std::size_t bytes,
           const std::optional<ValueReference>& reference);
  bool full() const;
  // Loads the values into the page cache, and returns their number. Errors are ignored.
  std::size_t Load(const ValueStore& store);

 private:
  const Family family_;
  const std::size_t max_values_;
  std::vector<std::string> names_;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::storage
