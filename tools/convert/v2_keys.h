// Finds the keys of etcd's v2 API, which cannot be converted.
//
// They are not in the database. etcd holds them in memory, and rebuilds them from the newest .snap
// file and the log after it. Only a data directory therefore shows whether there are any.
#pragma once

#include <optional>
#include <string>

#include "base/file_system.h"
#include "tools/convert/input.h"

namespace quorate::convert {

// Returns a sentence that names such a key, or says why they cannot be ruled out.
std::optional<std::string> FindV2Keys(storage::FileSystem& files, const Input& input);

}  // namespace quorate::convert
