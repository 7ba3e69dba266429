#include "tools/import/csv_reader.h"

#include "tools/import/text.h"

namespace quorate::tools {

bool CsvReader::Next(std::vector<std::string>& cells) {
  cells.clear();
  row_bytes_ = 0;
  if (source_.Peek() < 0) return false;
  int terminator = separator_;
  while (terminator == separator_) {
    if (cells.size() == kMaxCells) failure_ = "a row has more than 1000 cells";
    if (!failure_.empty()) return false;
    second_last_quoted_ = !cells.empty() && last_quoted_;
    terminator = ReadCell(cells.emplace_back());
    if (cells.size() == 1) first_quoted_ = last_quoted_;
  }
  return failure_.empty();
}

int CsvReader::ReadCell(std::string& cell) {
  while (padded_ && source_.Peek() == ' ') source_.Get();
  const bool quoted = source_.Peek() == '"';
  last_quoted_ = quoted;
  if (quoted && !ReadQuoted(cell)) return -1;
  for (;;) {
    if (!quoted && !ReadRun(static_cast<char>(separator_), cell)) return -1;
    const int byte = source_.Get();
    if (byte < 0 || byte == separator_ || byte == '\n') {
      if (quoted) return byte;
      if (byte != separator_ && cell.ends_with('\r')) cell.pop_back();
      while (padded_ && cell.ends_with(' ')) cell.pop_back();
      return byte;
    }
    // An unclosed quote runs to the next cell's opening quote, and so shows up as text after a
    // closing quote.
    if (quoted && byte != ' ' && byte != '\r') {
      failure_ =
          "unexpected text after a closing quote: check for an unclosed quote, or a quote in a "
          "cell that is not doubled";
    }
    if (!CountBytes(1)) return -1;
    if (!quoted) cell.push_back(static_cast<char>(byte));
  }
}

bool CsvReader::ReadQuoted(std::string& cell) {
  source_.Get();
  for (;;) {
    if (!ReadRun('"', cell)) return false;
    const int byte = source_.Get();
    if (byte < 0) failure_ = "a quote is not closed";
    if (byte < 0 || !CountBytes(1)) return false;
    if (byte == '"') {
      if (source_.Peek() != '"') return true;
      source_.Get();
    }
    cell.push_back(static_cast<char>(byte));
  }
}

bool CsvReader::ReadRun(char stop, std::string& cell) {
  const std::string_view run =
      PrefixBefore(source_.buffered(), [stop](char byte) { return byte == stop || byte == '\n'; });
  cell += run;
  source_.Skip(run.size());
  return CountBytes(run.size());
}

bool CsvReader::CountBytes(std::size_t bytes) {
  row_bytes_ += bytes;
  if (row_bytes_ > kMaxRowBytes) {
    failure_ = "a row is larger than 8 MiB: check for an unclosed quote";
  }
  return failure_.empty();
}

}  // namespace quorate::tools
