// Finds the signs that etcd's database lacks writes that the cluster has acknowledged.
//
// A leader that stops cleanly has stored every write that it has committed. The requests that
// follow in its log were never acknowledged, unless another member led after it. On SIGTERM, etcd
// transfers its leadership to any member that still runs, and its log is then that of a follower.
#pragma once

#include <optional>
#include <string>

#include "tools/convert/input.h"

namespace quorate::convert {

struct MissingWrites {
  std::string reason;
  std::string remedy;
};

// Returns the first sign, if there is one.
std::optional<MissingWrites> FindMissingWrites(const Input& input);

}  // namespace quorate::convert
