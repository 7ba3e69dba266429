// Rules for clients that overload the cluster: hot clients, hot keys and large requests.
#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"
#include "src/format/numbers.h"

namespace quorate::diagnosis {
namespace {

constexpr std::size_t kLoadWindowSeconds = 10;
constexpr double kMinHotRate = 500;  // requests/s, below which clients do not compete
constexpr double kMajorityShare = 0.5;
constexpr double kDominantShare = 0.6;  // not reached by one of several equal clients
constexpr double kMinClientRate = 10;   // requests/s, below which it may be a health check
constexpr double kMinScanPageRate = 1;  // pages per second
// Requests of this size are reported even if there is no other client.
constexpr double kLargeRequestBytes = 256 << 10;
constexpr double kSamplingError = 0.1;  // relative error of the total request count
constexpr double kSlowdownFactor = 1.5;
constexpr double kMildSlowdownFactor = 1.2;  // applies if the others' throughput also fell
constexpr double kThroughputDropFactor = 1.5;
constexpr std::size_t kStillActiveSeconds = 2;
constexpr std::size_t kHistorySeconds = 600;
constexpr std::size_t kMinSamples = 5;  // seconds that a conclusion needs
constexpr const char* kHotKeyAdvice =
    "spread the load over several keys, batch the writes, or read the key with --read bounded:TIME";

// The load of one client, process or key, next to the total load.
struct Share {
  std::string name;
  double count = 0;  // per second, over all nodes
  double all = 0;
  double requests = 0;  // requests per second that produced `count`
};

// The heaviest source of load under `field`. Each node reports only its own heaviest one, which is
// enough to find one that dominates the cluster.
Share Heaviest(const Histories& nodes, const char* field) {
  std::map<std::string, double> counts;
  std::map<std::string, double> requests;
  double all = 0;
  for (const NodeHistory& node : nodes) {
    for (const Json* second : node.Last(kLoadWindowSeconds)) {
      const auto load = second->find(field);
      if (load == second->end()) continue;
      counts[load->value("name", "")] += load->value("count", 0.0) / kLoadWindowSeconds;
      requests[load->value("name", "")] += load->value("requests", 0.0) / kLoadWindowSeconds;
      all += load->value("of", 0.0) / kLoadWindowSeconds;
    }
  }
  const auto top = std::ranges::max_element(counts, {}, [](const auto& one) { return one.second; });
  if (top == counts.end()) return {};
  return {top->first, top->second, all, requests[top->first]};
}

std::string DescribeRate(const Share& share) {
  return display::Grouped(static_cast<std::uint64_t>(share.count)) + " of " +
         display::Grouped(static_cast<std::uint64_t>(share.all)) + " requests/s";
}

// The load of `name` in one node's sample, or 0 if it was not the heaviest.
double CountOf(const Json& second, const char* field, const std::string& name) {
  const auto load = second.find(field);
  const bool matches = load != second.end() && load->value("name", "") == name;
  return matches ? load->value("count", 0.0) : 0;
}

double TotalOf(const Json& second, const char* field) {
  const auto load = second.find(field);
  return load == second.end() ? 0 : load->value("of", 0.0);
}

// Whether a similar load existed before the last minute, so that it explains no recent change.
bool IsBaselineLoad(const Histories& nodes, const char* field, const Share& share) {
  double before = 0;
  for (const NodeHistory& node : nodes) {
    std::vector<double> counts;
    for (const Json* second : node.OlderThan(kBaselineGapSeconds)) {
      counts.push_back(CountOf(*second, field, share.name));
    }
    before += Quantile(std::move(counts), kBaselineQuantile).value_or(0);
  }
  return before > kMajorityShare * share.count;
}

// Sums `value` over all nodes' samples from `back` seconds ago.
template <typename Value>
double SumOver(const Histories& nodes, std::size_t back, const Value& value) {
  double sum = 0;
  for (const NodeHistory& node : nodes) {
    const std::vector<const Json*> seconds = node.Last(back);
    if (seconds.size() == back) sum += value(*seconds.front());
  }
  return sum;
}

// Whether `name` causes most of the load while other clients are active too. A short overlap, as
// when one client ends and the next begins, does not count.
bool Dominates(const Histories& nodes, const char* field, const std::string& name) {
  std::size_t times = 0;
  for (std::size_t back = 1; back <= kLoadWindowSeconds; ++back) {
    const double own =
        SumOver(nodes, back, [&](const Json& second) { return CountOf(second, field, name); });
    const double all =
        SumOver(nodes, back, [&](const Json& second) { return TotalOf(second, field); });
    if (all - own >= kMinClientRate && own >= kDominantShare * all) ++times;
    if (back == kStillActiveSeconds && times == 0) return false;  // no longer active
  }
  return times >= kMinSamples;
}

// Whether other requests arrive at the same time as the large ones.
bool HasOtherTraffic(const Histories& nodes) {
  std::size_t times = 0;
  for (std::size_t back = 1; back <= kLoadWindowSeconds; ++back) {
    const double large = SumOver(nodes, back, [](const Json& second) {
      return NumberAt(second, "/large/requests").value_or(0);
    });
    const double all =
        SumOver(nodes, back, [](const Json& second) { return TotalOf(second, "client"); });
    if (large > 0 && all - large >= std::max(kMinClientRate, kSamplingError * all)) ++times;
  }
  return times >= kMinSamples;
}

// The seconds since `name` was first the heaviest on any node.
std::size_t ActiveSeconds(const Histories& nodes, const char* field, const std::string& name) {
  std::size_t active_seconds = 0;
  for (const NodeHistory& node : nodes) {
    const std::vector<const Json*> seconds = node.Last(kHistorySeconds);
    const auto first = std::ranges::find_if(
        seconds, [&](const Json* second) { return CountOf(*second, field, name) > 0; });
    active_seconds = std::max(active_seconds, static_cast<std::size_t>(seconds.end() - first));
  }
  return active_seconds;
}

// A quantile of the latency at `path`, such as "/writes", without the wait of global writes.
// Returns nullopt if too few of these seconds had traffic.
std::optional<double> LatencyQuantile(const std::vector<const Json*>& seconds, const char* field,
                                      const std::string& path, double fraction) {
  std::vector<double> times;
  for (const Json* second : seconds) {
    const auto latency = NumberAt(*second, (path + "/mean_us").c_str());
    if (!latency || TotalOf(*second, field) < kMinClientRate) continue;
    times.push_back(*latency - NumberAt(*second, (path + "/stages_us/global").c_str()).value_or(0));
  }
  if (times.size() < kMinSamples) return std::nullopt;
  return Quantile(std::move(times), fraction);
}

// The baseline request rate of all clients except `name`.
double OtherClientsRate(const std::vector<const Json*>& seconds, const char* field,
                        const std::string& name) {
  std::vector<double> counts;
  for (const Json* second : seconds) {
    const double all = TotalOf(*second, field);
    if (all >= kMinClientRate) counts.push_back(all - CountOf(*second, field, name));
  }
  return Quantile(std::move(counts), kBaselineQuantile).value_or(0);
}

// Returns text such as "; writes take 9.0 ms, 3.0 ms before this load started", or "" if `name`
// slows no other client. Looks only at the node that it loads most and at that node's main request
// type, because other requests may be inherently slow.
std::string DescribeImpact(const Histories& nodes, const char* field, const std::string& name) {
  if (!Dominates(nodes, field, name)) return "";
  const auto load_on = [&](const NodeHistory& node) {
    double own = 0;
    for (const Json* second : node.Last(kLoadWindowSeconds)) own += CountOf(*second, field, name);
    return own;
  };
  const NodeHistory& node = *std::ranges::max_element(nodes, {}, load_on);
  const bool writes =
      node.Sum("/writes/count", kLoadWindowSeconds) > node.Sum("/reads/count", kLoadWindowSeconds);
  const char* const path = writes ? "/writes" : "/reads";
  const std::size_t active_seconds = ActiveSeconds(nodes, field, name);
  const std::vector<const Json*> recent = node.Last(std::min(active_seconds, kLoadWindowSeconds));
  const auto now = LatencyQuantile(recent, field, path, 0.5);
  const auto before =
      LatencyQuantile(node.OlderThan(active_seconds), field, path, kBaselineQuantile);
  if (!now || !before) return "";
  const bool others_slowed = kThroughputDropFactor * OtherClientsRate(recent, field, name) <
                             OtherClientsRate(node.OlderThan(active_seconds), field, name);
  if (*now < (others_slowed ? kMildSlowdownFactor : kSlowdownFactor) * *before) return "";
  return std::string(writes ? "; writes" : "; reads") + " take " +
         FormatMsOrSeconds(Microseconds(*now)) + ", " + FormatMsOrSeconds(Microseconds(*before)) +
         " before this load started";
}

// The host from which a process ("2yaj9 app") connected. Empty if it is not known.
std::string Host(const Histories& nodes, const std::string& process) {
  for (const NodeHistory& node : nodes) {
    for (const Json* second : node.Last(kLoadWindowSeconds)) {
      const Json load = second->value("instance", Json::object());
      const std::string host = load.value("from", "");
      if (load.value("name", "") == process && !host.empty()) return Escape(host);
    }
  }
  return "";
}

// Splits a name such as "put app" or "2yaj9 app" at its first space.
std::pair<std::string, std::string> SplitAtSpace(const std::string& name) {
  const std::size_t space = std::min(name.find(' '), name.size());
  return {name.substr(0, space), name.substr(std::min(space + 1, name.size()))};
}

// Helps to locate a process: "; it runs on 10.0.0.7, and its request ids begin with 2yaj9"
std::string DescribeOrigin(const Histories& nodes, const std::string& process) {
  const std::string host = Host(nodes, process);
  return (host.empty() ? "; its" : "; it runs on " + host + ", and its") +
         " request ids begin with " + Escape(SplitAtSpace(process).first);
}

}  // namespace

void FindLargeRequests(const Histories& nodes, Findings& findings) {
  const Share bytes = Heaviest(nodes, "large");
  const auto [operation, client] = SplitAtSpace(bytes.name);
  // Nodes count only the pages far from the start of a scan.
  const bool long_scan = operation == "scan" && bytes.requests >= kMinScanPageRate;
  if (bytes.count < kLargeRequestBytesPerSecond && !long_scan) return;
  const bool harmless =
      bytes.count < kLargeRequestBytes * bytes.requests && !HasOtherTraffic(nodes);
  if ((harmless && !long_scan) || IsBaselineLoad(nodes, "large", bytes)) return;
  const bool scans = operation == "scan" || operation == "multi_get";
  const std::string rate = display::Bytes(static_cast<std::uint64_t>(bytes.count)) + "/s";
  const double each = bytes.count / std::max(bytes.requests, 0.1);
  const std::string how =
      scans ? display::Grouped(static_cast<std::uint64_t>(std::lround(bytes.requests))) +
                  " pages/s by " + operation + ", " + rate
            : rate + " by " + operation + ", " + display::Bytes(static_cast<std::uint64_t>(each)) +
                  " per request";
  findings.push_back(
      {scans ? Kind::kHugeScan : Kind::kLargeValues,
       "client \"" + Escape(client) + "\": " + how,
       scans ? "scan smaller ranges, scan at off-peak times, or scan on a learner (--node, --read "
               "eventual)"
             : "store large objects elsewhere and keep only references to them in Quorate",
       {}});
}

void FindHotClients(const Histories& nodes, Findings& findings) {
  const Share process = Heaviest(nodes, "instance");
  const Share program = Heaviest(nodes, "client");
  const Share key = Heaviest(nodes, "key");
  if (program.count < kMinHotRate) return;
  // All processes of a program may share one client name.
  const bool one_process = process.count > kMajorityShare * process.all;
  const Share& client = one_process ? process : program;
  const std::string impact =
      DescribeImpact(nodes, one_process ? "instance" : "client", client.name);
  const bool hot_key = key.count > kMajorityShare * program.all && !key.name.empty() &&
                       !IsBaselineLoad(nodes, "key", key);
  const std::string key_name = "\"" + Escape(key.name) + "\"";
  if (hot_key && !one_process) {
    findings.push_back({Kind::kHotKey,
                        key_name + ": " + DescribeRate(key) + ", from several clients, mostly \"" +
                            Escape(program.name) + "\"",
                        kHotKeyAdvice,
                        {}});
  } else if (hot_key || !impact.empty()) {
    findings.push_back({Kind::kHotClient,
                        "\"" +
                            Escape(one_process ? SplitAtSpace(process.name).second : program.name) +
                            "\": " + DescribeRate(client) + (hot_key ? ", key " + key_name : "") +
                            impact + (one_process ? DescribeOrigin(nodes, process.name) : ""),
                        hot_key ? kHotKeyAdvice
                                : "limit the client's request rate or concurrency. To find the "
                                  "process, run `ss -tnp` on its host",
                        {}});
  }
}

}  // namespace quorate::diagnosis
