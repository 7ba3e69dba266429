// Aligns the columns of tables.
#pragma once

#include <algorithm>
#include <functional>
#include <vector>

namespace quorate {

// The printf width of a column that shows `cell(row)` for each row.
template <typename Row, typename Cell>
int ColumnWidth(std::size_t minimum, const std::vector<Row>& rows, Cell cell) {
  std::size_t width = minimum;
  for (const Row& row : rows) width = std::max(width, std::invoke(cell, row).size());
  return static_cast<int>(width);
}

}  // namespace quorate
