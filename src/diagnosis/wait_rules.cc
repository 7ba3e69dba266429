// The rule for requests that wait long for memory, or for a turn in the HTTP or etcd port.
#include <cmath>
#include <string>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kLongWaitWindowSeconds = 10;
constexpr double kMinLongWaits = 3;  // fewer can follow a single large reply

}  // namespace

void FindLongWaits(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const double for_turn = node.Sum("/long_waits/gateway", kLongWaitWindowSeconds);
    const double for_memory = node.Sum("/long_waits/memory", kLongWaitWindowSeconds);
    if (for_turn + for_memory < kMinLongWaits) continue;
    const bool memory = for_memory >= for_turn;
    findings.push_back(
        {Kind::kLongWaits,
         NameOf(node) + ": " + std::to_string(std::lround(for_turn + for_memory)) +
             " requests waited a second or more in the last 10 seconds, mostly in the stage " +
             (memory ? "`memory`" : "`gateway`"),
         std::string("run `quorate trace` to list them. ") +
             (memory ? "Look for clients that read large replies slowly, or raise --memory"
                     : "Unless another finding explains them, send fewer calls at once, or spread "
                       "them over the nodes"),
         {node.id()}});
  }
}

}  // namespace quorate::diagnosis
