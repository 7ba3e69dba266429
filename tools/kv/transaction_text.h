// Transactions as text:
//
//   # at most 10 in stock are sold
//   if
//     value owner = alice
//     index stock = 1093
//     exists stock
//     missing sold/17
//   then
//     incr stock -1
//     put sold/17 "to alice"
//   else
//     get stock
//
// One comparison or operation a line; words are separated by blanks. "..." holds blanks in, and \t
// \n \r \" \\ \xNN stand for bytes; '...' holds in everything as it is. Comparisons: = != < <=
// > >=. Operations: put KEY VALUE, del KEY, incr KEY [BY], append KEY VALUE, get KEY. All sections
// may be left out. The lines `txn` and `end` enclose a nested transaction, and range_text.h has the
// lines with ranges and options.
#pragma once

#include <string_view>

#include "client/tool_calls.h"

namespace quorate::tools {

// kInvalid: the detail names the line and what would be right.
Result<ParsedTransaction> ParseTransaction(std::string_view text);

}  // namespace quorate::tools
