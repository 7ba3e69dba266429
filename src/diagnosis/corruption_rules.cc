#include <algorithm>
#include <cmath>
#include <set>
#include <string>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {
namespace {

constexpr char kSalvageAdvice[] =
    "restore a backup, or save the readable keys with `quorate export --skip-damaged`";

std::string CorruptionOf(const NodeHistory& node) {
  if (node.status() == nullptr || !node.has_history()) return "";
  return node.samples().back().json->value("corruption", "");
}

// The peers that report no corruption. One that does not answer may be intact.
struct RepairSources {
  std::set<std::uint64_t> connected_voters;
  std::set<std::uint64_t> missing_voters;
  bool has_learner = false;
};

RepairSources RepairSourcesOf(const NodeStatus& status, const Histories& nodes) {
  RepairSources sources;
  for (const PeerStatus& peer : status.peers) {
    const auto is_corrupt = [&](const NodeHistory& node) {
      return node.id() == peer.id && !CorruptionOf(node).empty();
    };
    if (std::ranges::any_of(nodes, is_corrupt)) continue;
    if (peer.member == "learner") {
      sources.has_learner = true;
    } else {
      (peer.connected ? sources.connected_voters : sources.missing_voters).insert(peer.id);
    }
  }
  return sources;
}

std::string RepairSourceAdvice(const NodeStatus& status, const Histories& nodes) {
  const RepairSources sources = RepairSourcesOf(status, nodes);
  std::string rule =
      "The node repairs itself once an intact voter leads and its disk has space for a second copy";
  if (!sources.missing_voters.empty()) {
    return rule + ", so start or reconnect " + NameNodes(sources.missing_voters);
  }
  if (!sources.connected_voters.empty()) return rule;
  if (sources.has_learner) {
    return "Only a learner may be intact. Take a backup from it, and promote it";
  }
  if (status.disk.log_first_index > 1) {
    return std::string("No intact copy is left, so ") + kSalvageAdvice;
  }
  return std::string(
             "The node repairs itself from its log once its disk has space for a second copy. If "
             "that fails, ") +
         kSalvageAdvice;
}

std::string MebibytesRoundedUp(double bytes) {
  return std::to_string(std::llround(std::ceil(bytes / (1 << 20)))) + " MiB";
}

std::string DescribeRepairSpace(const Json& repair, const NodeStatus& status) {
  return "about " + MebibytesRoundedUp(repair.value("needed_bytes", 0.0)) +
         " of free disk space, and has " + std::to_string(status.disk.free_bytes >> 20) + " MiB";
}

std::string DescribeRepairFetch(const NodeStatus& status) {
  std::string text = "The repair is fetching a snapshot";
  if (!status.snapshot || status.snapshot->total_bytes == 0) return text;
  return text + " from " + NameNodes({status.snapshot->from}) + ", and has " +
         std::to_string(status.snapshot->received_bytes >> 20) + " of " +
         MebibytesRoundedUp(static_cast<double>(status.snapshot->total_bytes));
}

struct RepairReport {
  std::string progress;  // empty before the first step
  std::string advice;
};

RepairReport ReportOnRepair(const Json& repair, const NodeStatus& status, const Histories& nodes) {
  const std::string step = repair.value("step", "");
  const std::string wait = "The repair needs no help, so keep the members running";
  if (step == "fetching") return {DescribeRepairFetch(status), wait};
  if (step == "replaying") return {"The repair is replaying the log into a new database", wait};
  if (step == "needs_space") {
    return {"The repair is waiting for space: it needs " + DescribeRepairSpace(repair, status),
            "Free up space on that disk or enlarge it, but delete nothing in the data directory. "
            "The repair then continues automatically"};
  }
  RepairReport report{.progress = "", .advice = RepairSourceAdvice(status, nodes)};
  if (step == "retrying") {
    report.progress =
        "The repair has failed, and will be retried: " + Escape(repair.value("failure", ""));
  } else if (step == "needs_source") {
    report.progress = "The repair is waiting for a snapshot from an intact leader. It needs " +
                      DescribeRepairSpace(repair, status);
  }
  return report;
}

}  // namespace

void FindCorruptDatabases(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    const std::string reason = CorruptionOf(node);
    if (reason.empty()) continue;
    const Json& sample = *node.samples().back().json;
    const RepairReport repair =
        ReportOnRepair(sample.value("repair", Json::object()), *node.status(), nodes);
    std::string description = NameOf(node) + " has a corrupt database: " + Escape(reason);
    if (sample.contains("apply_stopped")) {
      description += ". It has stopped applying entries";
    } else if (sample.contains("repair")) {
      description += ". It still applies entries";
    }
    if (!repair.progress.empty()) description += ". " + repair.progress;
    findings.push_back({Kind::kDatabaseCorrupt,
                        description,
                        "check the disk (dmesg, smartctl). " + repair.advice +
                            ". See docs/operations/disaster-recovery.md",
                        {node.id()}});
  }
}

}  // namespace quorate::diagnosis
