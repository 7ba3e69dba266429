// Groups the records of the nodes' "requests" documents by request id, so that a request and its
// retries take one row in `quorate trace` and in the console.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "src/format/replies.h"

namespace quorate {

struct RequestGroup {
  std::vector<Json> records;  // oldest first, never empty
  std::uint64_t attempts = 0;
  std::set<std::uint64_t> nodes;
  // The number of attempts for each error code, or for the longest stage of a slow attempt.
  std::vector<std::pair<std::string, std::uint64_t>> causes;

  const Json& slowest() const;
};

// Each record has its node's id in the field "node". Records without a request id stay separate.
// The group with the most recent attempt comes last.
std::vector<RequestGroup> GroupByRequestId(std::vector<Json> records);

}  // namespace quorate
