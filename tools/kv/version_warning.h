// The warning of `quorate txn` about comparing the versions of keys that have no history.
#pragma once

#include "quorate/client.h"

namespace quorate::tools {

// Prints to stderr. Prints nothing if the status of history cannot be read.
void WarnOfVersionsWithoutHistory(Client& client, const RangeTransaction& transaction);

}  // namespace quorate::tools
