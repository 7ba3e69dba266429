// The keys that a command reads, found before it is executed.
#pragma once

#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/history_status.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

struct ReadKey {
  std::string_view key;
  bool uses_value = false;
};

// Appends a key for each read that executing `command` may perform, in either branch of a
// transaction. A put reads its key if that has history. Returns false if the command may read
// anything else, such as a range or rows.
bool ListReadKeys(const wire::Command& command, const HistoryStatus& history,
                  std::vector<ReadKey>& keys);

// False if the heads and sizes of the records suffice for `command`, provided that the outermost
// comparisons of a transaction hold.
bool UsesValuesOnSuccess(const wire::Command& command);
// False if they suffice for the other branch, or if the comparisons certainly hold in `state`. It
// reads only the heads of compared keys.
bool MayFailAndUseValues(const wire::Command& command, const ReadableState& state);

// Appends the keys that an encoded command probably reads, without the cost of parsing it. The
// result may be wrong or incomplete, so it serves only for prefetching. Accepts any bytes.
void GuessReadKeys(std::string_view encoded, const HistoryStatus& history,
                   std::vector<std::string_view>& keys);

}  // namespace quorate::storage
