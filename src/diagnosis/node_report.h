// What a node reports about itself: the input of a diagnosis.
#pragma once

#include <cstdint>
#include <string>

#include "quorate/client.h"
#include "src/format/replies.h"

namespace quorate::diagnosis {

struct NodeReport {
  std::uint64_t id = 0;  // 0 if it never answered and no other node named it
  std::string address;
  Result<NodeStatus> status;
};

struct NodeDocument {
  NodeReport report;
  Json document;      // null if the node returned no valid document
  std::string error;  // the reason why `document` is null
};

}  // namespace quorate::diagnosis
