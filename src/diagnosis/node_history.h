// Queries over the per-second statistics that a node keeps for its last ten minutes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/diagnosis/node_report.h"

namespace quorate::diagnosis {

using Microseconds = std::chrono::duration<double, std::micro>;
using Milliseconds = std::chrono::duration<double, std::milli>;

// A baseline is the lower quartile, so that a problem that has lasted for minutes does not
// immediately become the baseline.
inline constexpr double kBaselineQuantile = 0.25;
// Baselines exclude this many of the latest seconds.
inline constexpr std::size_t kBaselineGapSeconds = 60;

struct Sample {
  const Json* json = nullptr;  // an object
  double ago = 0;              // milliseconds since it was taken
};

// One node's status and its "history/600" document. It refers to the NodeDocument, which must
// outlive it. A `path` is a JSON pointer into one second's sample, such as "/syncs/mean_us".
// Queries that return an optional return nullopt if no sample has the value.
class NodeHistory {
 public:
  explicit NodeHistory(const NodeDocument& node);

  std::uint64_t id() const { return node_.report.id; }
  const std::string& address() const { return node_.report.address; }
  // Null if the node did not answer. report() has the error.
  const NodeStatus* status() const { return node_.report.status ? &*node_.report.status : nullptr; }
  const NodeReport& report() const { return node_.report; }
  bool is_leader() const { return is_leader_; }
  // The entry for `peer` in status(), or null.
  const PeerStatus* PeerStatusOf(std::uint64_t peer) const;
  // The array of the node's recent restarts. Null if it is down.
  const Json* restarts() const;
  // The array of the certificates of its recent clients, or null.
  const Json* client_certificates() const;
  // Oldest first.
  const std::vector<Sample>& samples() const { return samples_; }
  // The history as it was `ms` ago. It has no samples if the node was not running then.
  NodeHistory Rewound(double ms) const;
  // False if the node is down, has only just started, or did not return its history.
  bool has_history() const { return !samples_.empty(); }

  // Whether the history is shorter than `seconds`, and so shows only startup and catch-up.
  bool JustStarted(std::size_t seconds) const { return has_history() && samples_.size() < seconds; }

  // The samples of the last `seconds`, oldest first.
  std::vector<const Json*> Last(std::size_t seconds) const;
  // All samples before the last `seconds`.
  std::vector<const Json*> OlderThan(std::size_t seconds) const;
  // The median over the last ten seconds.
  std::optional<double> RecentMedian(const char* path) const;
  // The lower quartile of the samples before the last minute.
  std::optional<double> Baseline(const char* path) const;
  double Sum(const char* path, std::size_t seconds) const;
  double Max(const char* path, std::size_t seconds) const;

  // The statistics of the link to `peer` in the latest sample, or null.
  const Json* LinkTo(std::uint64_t peer) const;
  // Like Baseline(), for a field of the link to `peer`. In the first minute, it uses all samples.
  std::optional<double> LinkBaseline(std::uint64_t peer, const char* field) const;

 private:
  const NodeDocument& node_;
  std::vector<Sample> samples_;
  bool is_leader_ = false;
};

using Histories = std::vector<NodeHistory>;

// The statistics of the link to `peer` in one sample, or null.
const Json* FindPeer(const Json& sample, std::uint64_t peer);
std::optional<double> NumberAt(const Json& json, const char* path);
// `values` may be in any order, and `fraction` is from 0 to 1. Returns nullopt if there are no
// values.
std::optional<double> Quantile(std::vector<double> values, double fraction);

// "61.0 ms", "0.3 ms", "7.4 s"
std::string FormatMsOrSeconds(Microseconds time);
// "0.4 s", "36 s", "2 min 5 s"
std::string FormatDuration(Milliseconds time);

}  // namespace quorate::diagnosis
