// A node's status as JSON, for the server's /status document and for `quorate --json status`.
// Both have the same fields, but scripts depend on their differences:
//
//                       /status                 quorate --json status
//   precise durations   microseconds (*_us)     milliseconds (*_ms)
//   cluster ids         hexadecimal strings     numbers
//   unknown values      0 or ""                 null or omitted
//
// The order of a few keys differs as well. Add a new field to AddNodeDetails() in status.cc.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>

namespace quorate {

struct NodeStatus;
namespace wire {
class NodeStatus;
}  // namespace wire

// The /status document. Its keys are the field names of the message.
nlohmann::ordered_json HttpStatusJson(const wire::NodeStatus& message);

// Adds the fields that `quorate --json status` prints for a reachable node, from "role" on. `lag`
// is the number of entries that are committed in the cluster but not yet applied on this node.
void AddCliStatus(nlohmann::ordered_json& json, const NodeStatus& status, std::uint64_t lag);

}  // namespace quorate
