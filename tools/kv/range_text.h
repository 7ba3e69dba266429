// The lines of `quorate txn` that have ranges or options. In them, KEYS is a
// key, or any of --prefix PREFIX, --from KEY and --to KEY.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "src/format/transaction.h"

namespace quorate::tools {

struct TransactionWord {
  std::string text;
  bool quoted = false;

  bool is_option() const { return !quoted && text.starts_with("--"); }
};
using TransactionLine = std::span<const TransactionWord>;  // not empty

// Rejects an unquoted option name among words that stand for keys or values. It usually means that
// a shell variable was unset. Other words that start with "--" are data.
Validation<> ValidateDataWords(std::span<const TransactionWord> words);

// The error lists all comparisons if the line has the form of none.
Parsed<RangeCompare> ParseRangeCompare(TransactionLine line);

// True for a put, del or get with options. In `get --x` and `put k --x`, the word is data.
bool HasOperationOptions(TransactionLine line);
Parsed<RangeOperation> ParseOperationWithOptions(TransactionLine line);

}  // namespace quorate::tools
