// The rule for --hold-feature-version.
#include <map>

#include "src/diagnosis/diagnosis.h"

namespace quorate::diagnosis {
namespace {

std::string AdviceForHold(std::uint32_t hold, std::uint32_t active) {
  if (hold < active) {
    return "do not roll back to the held version, because the feature version never falls. Raise "
           "or remove the setting";
  }
  if (hold > active) {
    return "this hold lets the version rise. To keep the option of a rollback, lower it to " +
           std::to_string(active) + " before you upgrade the last member";
  }
  return "once you no longer need a rollback, remove the setting and restart one node at a time. "
         "Newer features are unavailable until then";
}

}  // namespace

// The findings affect no node, because a hold explains no symptom and rules out no leader.
void FindFeatureHolds(const Histories& nodes, Findings& findings) {
  const NodeStatus* newest = NewestStatus(nodes);
  if (newest == nullptr) return;
  std::map<std::uint32_t, std::set<std::uint64_t>> holders;
  for (const NodeHistory& node : nodes) {
    const NodeStatus* status = node.status();
    if (status == nullptr || status->feature_hold == 0) continue;
    holders[status->feature_hold].insert(node.id());
  }
  for (const auto& [hold, ids] : holders) {
    const bool too_late = hold < newest->feature_version;
    findings.push_back({Kind::kVersionHeld,
                        "--hold-feature-version is " + std::to_string(hold) + " on " +
                            NameNodes(ids) +
                            (too_late ? ", but the cluster already has" : ", and the cluster has") +
                            " feature version " + std::to_string(newest->feature_version),
                        AdviceForHold(hold, newest->feature_version),
                        {}});
  }
}

}  // namespace quorate::diagnosis
