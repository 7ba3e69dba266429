#include "src/diagnosis/incidents.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "src/diagnosis/events.h"

namespace quorate::diagnosis {
namespace {

using Incidents = std::vector<Incident>;

constexpr double kSeriesGapMs = 60'000;   // restarts closer than this form one incident
constexpr double kRelapseGapMs = 10'000;  // a finding that returns within this time continues
constexpr double kRelatedMs = 3000;
constexpr double kReconnectMs = 6000;
constexpr std::size_t kMaxRecordedRestarts = 200;  // a node forgets earlier ones

Incident MakeIncident(Kind kind, std::string description, std::set<std::uint64_t> nodes,
                      const Period& period) {
  return {kind,
          std::move(description),
          std::move(nodes),
          Milliseconds(period.ended),
          Milliseconds(std::max(period.began, period.ended)),
          Milliseconds(std::max(period.length(), 0.0)),
          period.at_least};
}

Period PeriodOf(const Incident& incident) {
  return {incident.began_ago.count(), incident.ended_ago.count()};
}

// How long ago the examined part of the node's history begins.
double HistoryStartOf(const NodeHistory& node) {
  return node.has_history() ? std::min(node.samples().front().ago, kHistoryMs) : 0;
}

double EarliestHistoryStart(const Histories& nodes) {
  double start = 0;
  for (const NodeHistory& node : nodes) start = std::max(start, HistoryStartOf(node));
  return start;
}

// Events that follow each other closely.
struct Series {
  Period period;
  std::size_t count = 0;
  double total = 0;  // the sum of the events' lengths
};

// `events` must be oldest first. Events before `known_since` may be missing.
std::vector<Series> GroupIntoSeries(const std::vector<Period>& events, double gap,
                                    double known_since) {
  std::vector<Series> all;
  for (const Period& event : events) {
    if (all.empty() || !all.back().period.IsNear(event, gap)) all.push_back({event});
    Series& series = all.back();
    series.period.ended = event.ended;
    series.total += std::max(event.length(), 0.0);
    if (++series.count > 1 && series.period.began + gap > known_since)
      series.period.at_least = true;
  }
  return all;
}

// The node worked between the events of the series, so only their own lengths count.
Incident MakeDowntime(Kind kind, std::string text, const NodeHistory& node, const Series& series) {
  Incident incident = MakeIncident(kind, std::move(text), {node.id()}, series.period);
  incident.duration = Milliseconds(series.total);
  if (series.count > 1) {
    incident.description += "; it was unavailable for " + FormatDuration(incident.duration) +
                            " of " + FormatDuration(Milliseconds(series.period.length()));
  }
  return incident;
}

void AddRestarts(const Histories& nodes, const NodeHistory& node, const Findings& current,
                 Incidents& incidents) {
  struct Wording {
    StopCause cause;
    Kind kind;
    const char* verb;
    std::optional<Kind> loop;  // the finding that reports the latest series while it continues
  };
  const std::vector<Stop> stops = RestartsOf(nodes, node);
  double known_since = node.restarts() != nullptr ? kHistoryMs : EarliestHistoryStart(nodes);
  if (stops.size() >= kMaxRecordedRestarts) known_since = stops.front().down.began;
  for (const Wording& wording :
       {Wording{StopCause::kCrash, Kind::kCrash, " crashed or was killed, and restarted",
                Kind::kCrashLoop},
        Wording{StopCause::kShutdown, Kind::kRestart, " was restarted cleanly", Kind::kRestartLoop},
        Wording{StopCause::kUnknown, Kind::kRestart, " restarted", std::nullopt}}) {
    std::vector<Period> periods;
    for (const Stop& stop : stops) {
      if (stop.cause == wording.cause) periods.push_back(stop.down);
    }
    std::vector<Series> all = GroupIntoSeries(periods, kSeriesGapMs, known_since);
    if (!all.empty() && wording.loop && HasFindingFor(current, node.id(), {*wording.loop}))
      all.pop_back();
    for (const Series& series : all) {
      std::string text = NameNodes({node.id()}) + wording.verb;
      if (series.count > 1) {
        text +=
            (series.period.at_least ? " at least " : " ") + std::to_string(series.count) + " times";
      }
      incidents.push_back(MakeDowntime(wording.kind, text, node, series));
    }
  }
}

void AddStalls(const Histories& nodes, const NodeHistory& node, const Findings& current,
               Incidents& incidents) {
  std::vector<Period> periods;
  for (const Stall& stall : StallsOf(node, {kHistoryMs, 0})) periods.push_back(stall.period);
  for (const Series& series : GroupIntoSeries(periods, kCurrentStallMs, HistoryStartOf(node))) {
    const bool reported = series.period.ended <= kCurrentStallMs &&
                          HasFindingFor(current, node.id(), {Kind::kStoodStill});
    const std::string stalls = DescribeStalls(nodes, node, series.period);
    if (reported || stalls.empty()) continue;
    incidents.push_back(
        MakeDowntime(Kind::kStoodStill, NameNodes({node.id()}) + " " + stalls, node, series));
  }
}

// The periods in which the node's samples had `flag`, except one that continues.
std::vector<Series> FlaggedPeriods(const NodeHistory& node, const char* flag) {
  constexpr double kFlagMs = 1000;
  std::vector<Period> periods;
  bool observed = false;  // after a restart, a node first has to catch up with the cluster's state
  for (const Sample& sample : node.samples()) {
    if (sample.json->contains(flag))
      periods.push_back({sample.ago + kFlagMs, sample.ago, !observed});
    observed = observed || NumberAt(*sample.json, "/age_ms").has_value();
  }
  std::vector<Series> all = GroupIntoSeries(periods, kFlagMs, HistoryStartOf(node));
  if (!all.empty() && node.samples().back().json->contains(flag)) all.pop_back();
  return all;
}

void AddRejectingStates(const Histories& nodes, Incidents& incidents) {
  struct State {
    const char* flag;
    Kind kind;
    const char* text;
    std::size_t min_seconds;
  };
  for (const NodeHistory& node : nodes) {
    for (const State& state :
         {State{"disk_stuck", Kind::kDiskStuck, " had a stalled log write", 2},
          State{"disk_full", Kind::kDiskFull, " rejected writes because its disk was full", 1},
          State{"database_full", Kind::kDatabaseFull, " exceeded its database size limit", 1}}) {
      for (const Series& series : FlaggedPeriods(node, state.flag)) {
        if (series.count < state.min_seconds) continue;
        incidents.push_back(MakeIncident(state.kind, NameNodes({node.id()}) + state.text,
                                         {node.id()}, series.period));
      }
    }
  }
  const auto oldest = std::ranges::max_element(
      nodes, {}, [](const NodeHistory& node) { return node.samples().size(); });
  if (oldest == nodes.end()) return;
  for (const Series& series : FlaggedPeriods(*oldest, "frozen")) {
    incidents.push_back(MakeIncident(Kind::kFrozen, "the cluster was frozen and rejected writes",
                                     {}, series.period));
  }
}

// A quick repair leaves only the sample with "repaired".
void AddCorruptions(const NodeHistory& node, Incidents& incidents) {
  constexpr double kFlagMs = 1000;
  const auto is_corrupt = [](const Sample& sample) {
    return sample.json->contains("corruption") || sample.json->contains("state_lost");
  };
  std::vector<Period> periods;
  for (const Sample& sample : node.samples()) {
    if (!is_corrupt(sample) && !sample.json->contains("repaired")) continue;
    periods.push_back({sample.ago + kFlagMs, sample.ago, &sample == &node.samples().front()});
  }
  std::vector<Series> all = GroupIntoSeries(periods, kFlagMs, HistoryStartOf(node));
  if (!all.empty() && is_corrupt(node.samples().back())) all.pop_back();
  for (const Series& series : all) {
    incidents.push_back(MakeIncident(
        Kind::kDatabaseCorrupt,
        NameNodes({node.id()}) +
            " had a corrupt database. Its disk may be failing, so check it (dmesg, smartctl)",
        {node.id()}, series.period));
  }
}

void AddReplicationStalls(const Histories& nodes, const NodeHistory& node, Incidents& incidents) {
  for (const ReplicationStall& stall : ReplicationStallsOf(nodes, node)) {
    if (stall.current) continue;
    const Finding finding = DescribeReplicationStall(node, stall);
    incidents.push_back(MakeIncident(finding.kind, finding.summary, finding.nodes, stall.period));
  }
}

// A rule that is run on the histories as they were at earlier times. A rule needs some seconds to
// notice the start of a fault and its end.
struct Replay {
  void (*rule)(const Histories&, Findings&);
  int step_seconds;
  double start_delay_ms;
  double end_delay_ms;
};
constexpr std::array kReplays = {
    Replay{FindCutLinks, 1, 5000, 0},      Replay{FindSlowDisks, 3, 6000, 3000},
    Replay{FindSlowLinks, 3, 11'000, 0},   Replay{FindLossyLinks, 5, 10'000, 25'000},
    Replay{FindClockSkew, 5, 8000, 6000},  Replay{FindLargeRequests, 5, 3000, 6000},
    Replay{FindHotClients, 5, 6000, 2000}, Replay{FindFullLinks, 5, 8000, 7000},
    Replay{FindContention, 5, 3000, 7000}, Replay{FindDelayingRequests, 5, 3000, 27'000}};

// Whether the rule could not have found the fault much before `first_seen`, because the history of
// some node had only just begun.
bool WasFoundAtOnce(const Histories& nodes, const Replay& replay, double first_seen) {
  const double needed =
      (static_cast<double>(kWarmUpSeconds) + replay.step_seconds) * 1000 + replay.start_delay_ms;
  return std::ranges::any_of(nodes, [&](const NodeHistory& node) {
    const double recorded = HistoryStartOf(node) - first_seen;
    return recorded >= 0 && recorded <= needed;
  });
}

void AddReplayed(const Histories& nodes, const Replay& replay, Incidents& incidents) {
  Incidents found;
  for (int back = static_cast<int>(kHistoryMs / 1000); back >= 0; back -= replay.step_seconds) {
    const double ago = back * 1000.0;
    Histories earlier;
    for (const NodeHistory& node : nodes) earlier.push_back(back == 0 ? node : node.Rewound(ago));
    if (std::ranges::none_of(earlier, &NodeHistory::has_history)) continue;
    Findings findings;
    RunRule(replay.rule, earlier, findings);
    for (const Finding& finding : findings) {
      const auto same = std::ranges::find_if(found, [&](const Incident& incident) {
        return incident.kind == finding.kind && incident.nodes == finding.nodes &&
               incident.ended_ago.count() - ago <= kRelapseGapMs;
      });
      const double began = same == found.end() ? ago : PeriodOf(*same).began;
      const std::string& text = finding.summary.empty() ? finding.description : finding.summary;
      Incident& incident = same == found.end() ? found.emplace_back() : *same;
      incident = MakeIncident(finding.kind, text, finding.nodes, {began, ago});
    }
  }
  for (const Incident& incident : found) {
    const Period seen = PeriodOf(incident);
    if (seen.ended == 0) continue;
    const double began = seen.began + replay.start_delay_ms;
    const double ended = std::min(seen.ended + replay.end_delay_ms, began - 1000);
    incidents.push_back(MakeIncident(incident.kind, incident.description, incident.nodes,
                                     {began, ended, WasFoundAtOnce(nodes, replay, seen.began)}));
  }
}

// The links of a node do not all fail or recover in the same second.
void DropLinkSymptoms(const Findings& current, Incidents& incidents) {
  Incidents causes = incidents;
  for (const Finding& finding : current) {
    causes.push_back(MakeIncident(finding.kind, "", finding.nodes, {}));
  }
  std::erase_if(incidents, [&](const Incident& link) {
    if (link.kind != Kind::kNoLink && link.kind != Kind::kOneWay) return false;
    return std::ranges::any_of(causes, [&](const Incident& cause) {
      return (cause.kind == Kind::kIsolated || cause.kind == Kind::kPartition) &&
             std::ranges::find_first_of(link.nodes, cause.nodes) != link.nodes.end() &&
             PeriodOf(link).began <= PeriodOf(cause).began + kReconnectMs &&
             PeriodOf(link).ended >= PeriodOf(cause).ended - kReconnectMs;
    });
  });
}

// Loss takes some seconds to measure. Until then, a lossy link may look full, and other lossy links
// may be missing from the finding.
void DropEarlySignsOfLoss(const Findings& current, Incidents& incidents) {
  constexpr Milliseconds kMeasuringTime{15'000};
  Incidents causes = incidents;
  for (const Finding& finding : current) {
    causes.push_back(MakeIncident(finding.kind, "", finding.nodes, {kHistoryMs, 0}));
  }
  std::erase_if(incidents, [&](const Incident& sign) {
    if (sign.kind != Kind::kFullLink && sign.kind != Kind::kLossyLink) return false;
    return sign.duration < kMeasuringTime &&
           std::ranges::any_of(
               causes,
               [&](const Incident& cause) {
                 return cause.kind == Kind::kLossyLink && cause.duration > sign.duration &&
                        std::ranges::includes(cause.nodes, sign.nodes) &&
                        PeriodOf(cause).IsNear(PeriodOf(sign), kMeasuringTime.count());
               });
  });
}

// An outage includes the incidents that coincide with it.
void AddOutage(const Histories& nodes, const Period& period, Incidents& incidents) {
  Incident outage = MakeIncident(
      Kind::kOutage, "no leader had a majority, so writes and strong reads were unavailable", {},
      period);
  const auto coincides = [&](const Incident& incident) {
    const Period own = PeriodOf(incident);
    return incident.kind != Kind::kOutage && own.IsNear(period, 0) &&
           own.began <= period.began + kReconnectMs && own.ended >= period.ended - kReconnectMs;
  };
  for (const Incident& incident : incidents) {
    if (!coincides(incident)) continue;
    outage.description += "; " + incident.description;
    outage.nodes.insert(incident.nodes.begin(), incident.nodes.end());
  }
  std::erase_if(incidents, coincides);
  // Recent stalls are current findings, and so are not among the incidents.
  for (const NodeHistory& node : nodes) {
    for (const Stall& stall : StallsOf(node, {period.began, period.ended - kRelatedMs})) {
      if (stall.period.length() < kLongStallMs || !outage.nodes.insert(node.id()).second) continue;
      outage.description += "; " + NameNodes({node.id()}) + " stalled for " +
                            FormatDuration(Milliseconds(stall.period.length()));
    }
  }
  incidents.push_back(std::move(outage));
}

// When each term's leader was first seen, by term.
std::map<double, std::pair<double, std::uint64_t>> LeadersByTerm(const Histories& nodes) {
  constexpr double kMaxNodeId = 1e15;
  std::map<double, std::pair<double, std::uint64_t>> leaders;
  for (const NodeHistory& node : nodes) {
    for (const Sample& sample : node.samples()) {
      const auto term = NumberAt(*sample.json, "/term");
      const double leader = NumberAt(*sample.json, "/leader").value_or(0);
      if (!term || leader < 1 || leader > kMaxNodeId) continue;
      leaders[*term] = std::max(leaders[*term], {sample.ago, static_cast<std::uint64_t>(leader)});
    }
  }
  return leaders;
}

// Lists the leader changes that are not part of another incident.
void AddElections(const Histories& nodes, const Findings& current, Incidents& incidents) {
  const auto leaders = LeadersByTerm(nodes);
  std::vector<Period> changes;
  std::map<double, std::uint64_t> winners;  // by time
  for (const auto& [term, first] : leaders) {
    const Period moment{first.first, first.first};
    const bool explained = std::ranges::any_of(incidents, [&](const Incident& incident) {
      const bool stopped = incident.kind == Kind::kOutage || incident.kind == Kind::kCrash ||
                           incident.kind == Kind::kRestart;
      return stopped && PeriodOf(incident).IsNear(moment, kRelatedMs);
    });
    if (term == leaders.begin()->first || explained || moment.began > kHistoryMs) continue;
    changes.push_back(moment);
    winners[moment.ended] = first.second;
  }
  const bool continuing = std::ranges::any_of(current, [](const Finding& finding) {
    return finding.kind == Kind::kUnrest || finding.kind == Kind::kCrashLoop;
  });
  for (const Series& series :
       GroupIntoSeries(changes, kCurrentStallMs, EarliestHistoryStart(nodes))) {
    if (continuing && series.period.ended < kSeriesGapMs) continue;
    std::string text = NameNodes({winners[series.period.ended]}) + " became the leader";
    if (series.count > 1) text += " after " + std::to_string(series.count) + " leader changes";
    incidents.push_back(MakeIncident(Kind::kElection, text, {}, series.period));
  }
}

}  // namespace

std::vector<Incident> EndedIncidents(const Histories& nodes) {
  const Findings current = Diagnose(nodes);
  Incidents incidents;
  for (const NodeHistory& node : nodes) {
    AddRestarts(nodes, node, current, incidents);
    AddStalls(nodes, node, current, incidents);
    AddReplicationStalls(nodes, node, incidents);
    AddCorruptions(node, incidents);
  }
  AddRejectingStates(nodes, incidents);
  for (const Replay& replay : kReplays) AddReplayed(nodes, replay, incidents);
  DropLinkSymptoms(current, incidents);
  DropEarlySignsOfLoss(current, incidents);
  for (const Period& outage : EndedOutages(nodes)) AddOutage(nodes, outage, incidents);
  AddElections(nodes, current, incidents);
  std::ranges::stable_sort(incidents, {}, &Incident::ended_ago);
  return incidents;
}

}  // namespace quorate::diagnosis
