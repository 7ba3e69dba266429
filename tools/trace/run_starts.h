// Places the nodes' processes on common time axes, from their measurements of each other's uptime.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "tools/trace/log_index.h"

namespace quorate::tools {

// Runs that are connected by measurements form a group, and each group has an axis of its own.
class RunStarts {
 public:
  explicit RunStarts(const std::vector<LogIndex>& logs);

  std::size_t groups() const { return groups_; }
  // These two take a run that a stretch of the logs names.
  std::size_t GroupOf(const NodeRun& run) const { return runs_.at(run).group; }
  // The time on the group's axis at which the run had this uptime.
  double TimeOf(const NodeRun& run, double uptime) const;

 private:
  struct Run;
  struct Measurement {
    Run* own = nullptr;
    Run* peer = nullptr;
    double uptime = 0;  // of `own`
    double older = 0;   // how much earlier `peer` started
    double error = 0;
  };
  struct Run {
    std::vector<std::pair<Run*, double>> links;  // other runs, and how much later they started
    bool grouped = false;
    std::size_t group = 0;
    double rough_start = 0;  // without drift
    double drift = 0;        // the sum of its measurements' deviations from the rough starts
    // The start that applies from each uptime on. It moves, because uptimes drift apart and stand
    // still in a paused virtual machine.
    std::map<double, double> starts;
  };

  void AddGroup(Run& first);
  static void FollowDrift(std::vector<Measurement> measurements);
  static void Reconcile(const Measurement& measurement);

  std::map<NodeRun, Run> runs_;
  std::size_t groups_ = 0;
};

}  // namespace quorate::tools
