// Checks that calls keep succeeding while one follower's fault is the only one.
//
// Each read level is judged separately, and so are the writes and the calls that are pinned to a
// healthy node. Otherwise the successes of one group could hide the errors of another.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/invariants/error_tally.h"
#include "jepsen/check/invariants/findings.h"
#include "jepsen/check/invariants/follower_faults.h"
#include "jepsen/check/invariants/index.h"
#include "jepsen/check/invariants/white_box.h"

namespace quorate::check {
namespace {

constexpr std::string_view kSickFollower = "sick-follower";

std::string KindOfCall(const Operation& op) {
  if (op.is_page()) return "watch pages";
  if (!op.is_read()) return "writes";
  return std::string(op.local ? "strong-local" : Name(op.level)) + " reads";
}

std::string GroupOfCall(const Operation& op) {
  return op.node == 0 ? "unpinned " + KindOfCall(op) : KindOfCall(op) + " through healthy nodes";
}

std::string Failed(const ErrorTally& tally, const std::string& group) {
  return std::to_string(tally.errors()) + " of " + std::to_string(tally.operations()) + ' ' +
         group + " failed while one follower's fault was the only one";
}

}  // namespace

void CheckSickFollower(const Index& index, const WhiteBoxOptions& options, Findings& findings) {
  const History& history = index.history();
  const FollowerFaults faults(index, options.availability_limit_us);
  ErrorTally all(history);
  std::map<std::string, ErrorTally> groups;
  for (const Position at : index.by_invocation()) {
    const Operation& op = index.operation(at);
    if (!WaitsForService(op) || faults.OnlyFaultOf(op) == nullptr) continue;
    all.Add(at);
    groups.try_emplace(GroupOfCall(op), history).first->second.Add(at);
  }
  if (groups.empty()) return;
  findings.Row(kSickFollower).checked = all.operations();
  findings.Row(kSickFollower).detail = Failed(all, "operations");
  const auto judge = [&](const ErrorTally& tally, const std::string& group) {
    if (!tally.Exceeds(options.healthy_error_rate)) return;
    findings.Violated(kSickFollower, {tally.example()}, [&] {
      const Fault& fault = *faults.OnlyFaultOf(index.operation(tally.example()));
      return Failed(tally, group) + ", such as " + tally.DescribeExample() + " during " +
             fault.name + " of node " + std::to_string(fault.nodes.front());
    });
  };
  for (const auto& [group, tally] : groups) judge(tally, group);
  // The errors may be spread so that no group has enough of them.
  if (findings.Row(kSickFollower).found == 0) judge(all, "operations");
}

}  // namespace quorate::check
