// Rules for the history of keys: the removal of old versions, the size limit, and the etcd API's
// need for it. These are the same on all nodes, so the findings name none.
#include <algorithm>
#include <cmath>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis {
namespace {

// Removal normally follows the floor within a second or two.
constexpr std::size_t kRemovalDelaySeconds = 60;
constexpr std::size_t kSizeLimitSeconds = 10;
constexpr double kNearSizeLimit = 0.95;

double HistoryField(const Json& sample, const std::string& name) {
  return NumberAt(sample, ("/history/" + name).c_str()).value_or(0);
}

std::string WholeNumber(double number) {
  return std::to_string(std::llround(number));
}

std::string InMebibytes(double bytes) {
  return WholeNumber(bytes / (1 << 20)) + " MiB";
}

// A freeze pauses the removal, and so does a missing leader.
bool RemovalIsBehind(const std::vector<const Json*>& samples) {
  const bool paused = std::ranges::any_of(samples, [](const Json* sample) {
    return sample->contains("frozen") || NumberAt(*sample, "/leader").value_or(0) == 0;
  });
  return !paused && samples.size() == kRemovalDelaySeconds &&
         HistoryField(*samples.back(), "changes") > 0 &&
         HistoryField(*samples.back(), "removed_below") < HistoryField(*samples.front(), "floor");
}

// Without a time limit, the size limit is the intended retention.
bool SizeLimitRaisesFloor(const std::vector<const Json*>& samples) {
  const auto at_limit = [](const Json* sample) {
    const double limit = HistoryField(*sample, "max_bytes");
    return limit > 0 && HistoryField(*sample, "retention_us") > 0 &&
           HistoryField(*sample, "bytes") >= kNearSizeLimit * limit;
  };
  return samples.size() == kSizeLimitSeconds && std::ranges::all_of(samples, at_limit) &&
         HistoryField(*samples.back(), "floor") > HistoryField(*samples.front(), "floor");
}

// Returns how long ago the floor was the applied index, or nullopt if that precedes all samples.
std::optional<Milliseconds> AgeOfFloor(const NodeHistory& node) {
  const std::vector<Sample>& samples = node.samples();
  const double floor = HistoryField(*samples.back().json, "floor");
  const auto reached = std::ranges::find_if(samples, [floor](const Sample& sample) {
    return NumberAt(*sample.json, "/applied").value_or(0) >= floor;
  });
  if (reached == samples.begin() || reached == samples.end()) return std::nullopt;
  return Milliseconds(std::prev(reached)->ago);
}

}  // namespace

void FindHistoryBacklog(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const std::vector<const Json*> samples = node.Last(kRemovalDelaySeconds);
    if (!node.is_leader() || !RemovalIsBehind(samples)) continue;
    const Json& last = *samples.back();
    findings.push_back(
        {Kind::kHistoryBacklog,
         "the removal of old versions is more than a minute behind: it has reached index " +
             WholeNumber(HistoryField(last, "removed_below")) + ", the floor is " +
             WholeNumber(HistoryField(last, "floor")) + ", and the history holds " +
             InMebibytes(HistoryField(last, "bytes")),
         "after a large compaction, wait until `quorate history status` shows that the history has "
         "shrunk. If it grows, reduce the writes under the prefix, and fix any slow disk",
         {}});
    return;
  }
}

void FindShortenedRetention(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const std::vector<const Json*> samples = node.Last(kSizeLimitSeconds);
    if (!node.is_leader() || !SizeLimitRaisesFloor(samples)) continue;
    const Microseconds retention(HistoryField(*samples.back(), "retention_us"));
    const auto kept = AgeOfFloor(node);
    if (kept && *kept >= retention) continue;
    findings.push_back(
        {Kind::kHistoryLimit,
         "the history has reached its size limit of " +
             InMebibytes(HistoryField(*samples.back(), "max_bytes")) + ", so it keeps " +
             (kept ? "only about " + FormatDuration(*kept) + " of" : "less than") +
             " its retention of " + FormatDuration(retention),
         "raise the size limit or shorten the retention with `quorate history on`, or write less "
         "under the prefix",
         {}});
    return;
  }
}

void FindEtcdWithoutHistory(const Histories& nodes, Findings& findings) {
  std::set<std::uint64_t> serving;
  bool history_off = false;
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr) continue;
    if (status->history && status->history->enabled) return;
    if (!status->etcd_url.empty()) serving.insert(node.id());
    history_off = history_off || (node.is_leader() && status->ready);
  }
  if (serving.empty() || !history_off) return;
  findings.push_back({Kind::kHistoryOff,
                      "the etcd port is open on " + NameNodes(serving) +
                          ", but it rejects reads and writes because history is off",
                      "run `quorate history on`, or remove --etcd-addr",
                      {}});
}

}  // namespace quorate::diagnosis
