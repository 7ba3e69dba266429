// Splits CSV input into rows and cells as in RFC 4180, with any separator.
#pragma once

#include <string>
#include <vector>

#include "tools/import/source.h"

namespace quorate::tools {

class CsvReader {
 public:
  // With `padded`, spaces next to a separator are not part of the cell.
  CsvReader(Source& source, char separator, bool padded)
      : source_(source), separator_(static_cast<unsigned char>(separator)), padded_(padded) {}

  // Reads the next row. Returns false at the end of the input or on an error.
  bool Next(std::vector<std::string>& cells);
  // Whether the first, the second last and the last cell of that row were in quotes.
  bool first_quoted() const { return first_quoted_; }
  bool second_last_quoted() const { return second_last_quoted_; }
  bool last_quoted() const { return last_quoted_; }
  // The error if a row is malformed or too large, and empty otherwise.
  const std::string& failure() const { return failure_; }

 private:
  static constexpr std::size_t kMaxRowBytes = std::size_t{8} << 20;
  static constexpr std::size_t kMaxCells = 1000;

  // Returns the byte that ends the cell, or -1 at the end of the input or on an error.
  int ReadCell(std::string& cell);
  bool ReadQuoted(std::string& cell);
  // Moves the buffered bytes before `stop` or a line end to `cell`. Returns false if the row has
  // failed.
  bool ReadRun(char stop, std::string& cell);
  // Counts bytes towards the row's size limit. Returns false if the row has failed.
  bool CountBytes(std::size_t bytes);

  Source& source_;
  int separator_;
  bool padded_;
  bool first_quoted_ = false;
  bool second_last_quoted_ = false;
  bool last_quoted_ = false;
  std::size_t row_bytes_ = 0;
  std::string failure_;
};

}  // namespace quorate::tools
