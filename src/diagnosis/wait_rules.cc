// Rules for requests that wait long: for memory, for a turn in the HTTP or etcd port, or behind
// another client's expensive request.
#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kLongWaitWindowSeconds = 10;
constexpr double kMinLongWaits = 3;  // fewer can follow a single large reply

constexpr std::size_t kDelayWindowSeconds = 30;
// Nodes record waits from 100 ms on. One such wait must be this long, or they must recur.
constexpr Milliseconds kLongDelay{250};
constexpr std::size_t kMinSecondsWithDelays = 3;

Microseconds LongestWaitOf(const Json& delays) {
  return Microseconds(delays.value("longest_us", 0.0));
}

// Only the node that received a request knows its ID and its client.
bool IsWorseDelay(const Json& one, const Json& other) {
  const auto rank = [](const Json& delays) {
    return std::pair(!delays.value("client", "").empty(), LongestWaitOf(delays));
  };
  return rank(one) > rank(other);
}

std::string DescribeDelayingRequest(const Json& delays) {
  const auto text = [&](const char* field) { return Escape(delays.value(field, "")); };
  std::string result = text("operation") + " \"" + text("key") + "\"";
  if (!text("user").empty()) result += " of user " + text("user");
  if (!text("client").empty()) result += " by client \"" + text("client") + "\"";
  if (!text("request_id").empty()) result += " (request " + text("request_id") + ")";
  return result;
}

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

void FindDelayingRequests(const Histories& nodes, Findings& findings) {
  const Json* worst = nullptr;
  Microseconds longest{0};
  std::size_t most_seconds = 0;
  for (const NodeHistory& node : nodes) {
    std::size_t seconds = 0;
    for (const Json* second : node.Last(kDelayWindowSeconds)) {
      const auto delays = second->find("delays");
      if (delays == second->end()) continue;
      most_seconds = std::max(most_seconds, ++seconds);
      longest = std::max(longest, LongestWaitOf(*delays));
      if (worst == nullptr || IsWorseDelay(*delays, *worst)) worst = &*delays;
    }
  }
  if (worst == nullptr || (longest < kLongDelay && most_seconds < kMinSecondsWithDelays)) return;
  findings.push_back(
      {Kind::kDelaysOthers,
       DescribeDelayingRequest(*worst) + " made other requests wait for up to " +
           FormatMsOrSeconds(LongestWaitOf(*worst)),
       "split the request into smaller ranges or fewer keys, or send it at off-peak times. "
       "`quorate trace` lists the requests that waited",
       {}});
}

}  // namespace quorate::diagnosis
