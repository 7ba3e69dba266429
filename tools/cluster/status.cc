// status: every node that can be found, and whether a majority knows a leader.
#include "src/format/status.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "src/format/backups.h"
#include "src/format/column_width.h"
#include "tools/cluster/member_links.h"
#include "tools/common/command.h"
#include "tools/common/nodes.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

// How many entries the leader has that a node has not applied.
std::map<std::uint64_t, std::uint64_t> LagByNode(const std::vector<NodeReport>& reports) {
  std::map<std::uint64_t, std::uint64_t> lags;
  std::uint64_t commit = 0;
  for (const NodeReport& report : reports) {
    if (report.status) commit = std::max(commit, report.status->commit);
  }
  for (const NodeReport& report : reports) {
    if (report.status) lags[report.id] = commit - std::min(commit, report.status->applied);
  }
  return lags;
}

Json AsJson(const NodeReport& report, std::uint64_t lag) {
  Json json;
  json["id"] = report.id != 0 ? Json(report.id) : Json();
  json["address"] = report.address;
  json["reachable"] = report.status.has_value();
  if (!report.status) {
    json["error"] = ToJson(report.status.error());
    return json;
  }
  AddCliStatus(json, *report.status, lag);
  return json;
}

std::string Uptime(std::chrono::milliseconds uptime) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(uptime).count();
  if (seconds < 120) return std::to_string(seconds) + "s";
  if (seconds < 7200) return std::to_string(seconds / 60) + "m";
  if (seconds < 172'800) return std::to_string(seconds / 3600) + "h";
  return std::to_string(seconds / 86'400) + "d";
}

// Rounded up: a bound must not shrink on its way to the reader.
std::string Age(const std::optional<std::chrono::microseconds>& age) {
  if (!age) return "-";
  return std::to_string((age->count() + 999) / 1000) + "ms";
}

std::string UsualConfirmation(const NodeStatus& status) {
  if (status.typical_confirmation.count() == 0) return "-";
  char text[32];
  std::snprintf(text, sizeof(text), "%.1fms",
                static_cast<double>(status.typical_confirmation.count()) / 1000);
  return text;
}

// The members that the leader has never reached, each with the reason if the leader knows one.
using JoinFailures = std::map<std::uint64_t, std::string>;

JoinFailures FetchJoinFailures(Client& client, const std::vector<NodeReport>& reports) {
  JoinFailures failures;
  for (const NodeReport& report : reports) {
    if (!report.status || report.status->role != "leader") continue;
    for (const PeerStatus& peer : report.status->peers) {
      if (peer.met || peer.connected) continue;
      failures[peer.id] = FetchJoinFailure(client, report.address, peer.id);
    }
  }
  return failures;
}

void AddJoinFailures(Json& node, const JoinFailures& failures) {
  for (Json& peer : node["peers"]) {
    const auto failure = failures.find(peer["id"].get<std::uint64_t>());
    if (failure != failures.end() && !failure->second.empty()) peer["join_error"] = failure->second;
  }
}

// What a node is about that its line has no room for, and that somebody should know.
void PrintNotes(const NodeStatus& status, const JoinFailures& failures) {
  const auto note = [](const char* colour, const std::string& text) {
    std::printf("      %s%s%s\n", Colour(STDOUT_FILENO, colour).c_str(), text.c_str(),
                NoColour(STDOUT_FILENO).c_str());
  };
  if (status.frozen && status.role == "leader") {
    note("33", "the cluster is frozen: writes are rejected until `quorate freeze off`");
  }
  if (status.feature_hold != 0) {
    note("33", "--hold-feature-version " + std::to_string(status.feature_hold) +
                   (status.feature_hold < status.feature_version
                        ? " is below the active version, and allows no rollback to it"
                    : status.feature_hold > status.feature_version
                        ? " is above the active version, which can still rise and end a rollback"
                        : ": this node keeps the feature version from rising above it"));
  }
  if (status.open_to_all) {
    note("33", "insecure: any client that can reach this node can read and write all keys");
  }
  if (status.disk.full) note("31", "disk full, writes are rejected: " + status.disk.full_reason);
  if (status.disk.database_full) {
    note("31", "the database is over its limit, --max-database-bytes (" +
                   Bytes(status.disk.database_bytes) + " of " +
                   Bytes(status.disk.max_database_bytes) + "): only deletes are accepted");
  }
  if (status.disk.stuck) note("31", "disk stalled: a log write has not completed");
  if (status.snapshot) note("33", Describe(*status.snapshot));
  for (const PeerStatus& peer : status.peers) {
    if (const auto failure = failures.find(peer.id);
        failure != failures.end() && status.role == "leader") {
      note("33", "member " + std::to_string(peer.id) + " at " + Escape(peer.address) +
                     (failure->second.empty() ? " was added, but has never been reached"
                                              : " cannot join: " + Escape(failure->second)));
    }
    if (peer.not_leader_reason.empty() || peer.member == "learner") continue;
    note("33", "node " + std::to_string(peer.id) + " has a higher priority, but " +
                   Escape(peer.not_leader_reason));
  }
}

// The ZONE and PRIORITY cells of one row. Each column appears only if some node has a value.
std::string PlacementCells(const std::vector<NodeReport>& reports, const std::string& zone,
                           const std::string& priority) {
  std::size_t zone_width = 0;
  bool any_priority = false;
  for (const NodeReport& report : reports) {
    if (!report.status) continue;
    zone_width = std::max(zone_width, report.status->zone.size());
    any_priority = any_priority || report.status->leader_priority > 0;
  }
  const auto padded = [](std::string text, std::size_t width) {
    text.resize(std::max(text.size(), width), ' ');
    return text + " ";
  };
  return (zone_width > 0 ? padded(zone, std::max<std::size_t>(zone_width, 4)) : "") +
         (any_priority ? padded(priority, 8) : "");
}

void PrintTable(const std::vector<NodeReport>& reports,
                const std::map<std::uint64_t, std::uint64_t>& lags, const JoinFailures& failures) {
  // Terms and indexes have many digits after a restore.
  const int term_width = ColumnWidth(6, reports, [](const NodeReport& one) {
    return std::to_string(one.status ? one.status->term : 0);
  });
  const int index_width = ColumnWidth(10, reports, [](const NodeReport& one) {
    return std::to_string(one.status ? one.status->commit : 0);
  });
  std::printf("%4s  %-13s %*s %6s %*s %*s %6s %7s %7s %8s %6s %6s %6s %7s  %-8s %4s %s%s\n", "ID",
              "ROLE", term_width, "TERM", "LEADER", index_width, "COMMIT", index_width, "APPLIED",
              "LAG", "AGE", "BOUND", "CONFIRM",
              "LOG", "DATA", "FREE", "UPTIME", "VERSION", "FEAT",
              PlacementCells(reports, "ZONE", "PRIORITY").c_str(), "ADDRESS");
  for (const NodeReport& report : reports) {
    const std::string id = report.id != 0 ? std::to_string(report.id) : "?";
    if (!report.status) {
      std::printf("%4s  %sunreachable%s   %s: %s\n", id.c_str(),
                  Colour(STDOUT_FILENO, "31").c_str(), NoColour(STDOUT_FILENO).c_str(),
                  report.address.c_str(), report.status.error().detail.c_str());
      continue;
    }
    const NodeStatus& status = *report.status;
    const bool leads = status.role == "leader";
    const bool learns = status.role == "follower" && status.member == "learner";
    const std::string leader = status.leader != 0 ? std::to_string(status.leader) : "-";
    const std::string placement =
        PlacementCells(reports, status.zone.empty() ? "-" : Escape(status.zone),
                       std::to_string(status.leader_priority));
    std::printf(
        "%4s  %s%-13s%s %*lu %6s %*lu %*lu %6lu %7s %7s %8s %6s %6s %6s %7s  %-8s %4u %s%s%s%s\n",
        id.c_str(), leads ? Colour(STDOUT_FILENO, "32").c_str() : "",
        learns ? status.member.c_str() : status.role.c_str(),
        leads ? NoColour(STDOUT_FILENO).c_str() : "", term_width, status.term, leader.c_str(),
        index_width, status.commit, index_width, status.applied, lags.at(report.id), Age(status.age).c_str(),
        Age(status.local_bound).c_str(), UsualConfirmation(status).c_str(),
        Bytes(status.disk.log_bytes).c_str(), Bytes(status.disk.database_bytes).c_str(),
        Bytes(status.disk.free_bytes).c_str(), Uptime(status.uptime).c_str(),
        status.version.c_str(), status.feature_version, placement.c_str(), report.address.c_str(),
        status.ready ? "" : "  not ready: ", status.not_ready_reason.c_str());
    PrintNotes(status, failures);
  }
}

// Prints nothing for a cluster that uses neither. The figures are those of the most advanced node.
void PrintHistoryAndLeases(const std::vector<NodeReport>& reports) {
  const NodeStatus* latest = nullptr;
  for (const NodeReport& report : reports) {
    if (report.status && (latest == nullptr || report.status->applied > latest->applied)) {
      latest = &*report.status;
    }
  }
  if (latest == nullptr) return;
  if (const auto& history = latest->history; history && history->enabled) {
    std::printf("history: prefix '%s', floor %lu, changes %s, bytes %s\n", Escape(history->prefix).c_str(),
                history->floor, Grouped(history->changes).c_str(), Bytes(history->bytes).c_str());
  }
  if (latest->leases > 0) std::printf("leases: %s\n", Grouped(latest->leases).c_str());
  if (const auto& backup = latest->backup; backup && (backup->current_at || backup->max_age.count() > 0)) {
    std::printf("last backup: %s%s\n", DescribeLastBackup(*backup).c_str(), backup->overdue ? ", OVERDUE" : "");
  }
}

// Those of whom a majority decides: whoever answers names all members, and who of them only learns.
std::set<std::uint64_t> Voters(const std::vector<NodeReport>& reports) {
  std::set<std::uint64_t> ids;
  std::set<std::uint64_t> learners;
  for (const NodeReport& report : reports) {
    if (!report.status) continue;
    (report.status->member == "learner" ? learners : ids).insert(report.id);
    for (const PeerStatus& peer : report.status->peers) {
      (peer.member == "learner" ? learners : ids).insert(peer.id);
    }
  }
  for (const std::uint64_t id : learners) ids.erase(id);
  return ids;
}

// A majority must name the same leader.
ExitCode Verdict(const Settings& settings, const std::vector<NodeReport>& reports) {
  const std::set<std::uint64_t> voters = Voters(reports);
  std::map<std::uint64_t, std::size_t> votes;
  std::size_t reachable = 0;
  for (const NodeReport& report : reports) {
    if (!report.status) continue;
    ++reachable;
    if (report.status->leader != 0 && voters.contains(report.id)) ++votes[report.status->leader];
  }
  const std::size_t nodes = voters.size();
  if (reachable == 0) {
    if (!settings.json) PrintError("no node can be reached");
    return kExitCannotConnect;
  }
  const bool known =
      std::ranges::any_of(votes, [nodes](const auto& vote) { return 2 * vote.second > nodes; });
  if (known) return kExitOk;
  if (!settings.json) {
    PrintError("no leader is known to a majority of the " + std::to_string(nodes) + " nodes");
  }
  return kExitRefused;
}

ExitCode ShowStatus(const Settings& settings) {
  Client client(settings.client_options());
  std::vector<NodeReport> reports = AskEverybody(client, settings.endpoints);
  const auto lags = LagByNode(reports);
  if (settings.node != 0) {
    std::erase_if(reports, [&](const NodeReport& r) { return r.id != settings.node; });
    if (reports.empty()) {
      PrintError("no reachable node knows of node " + std::to_string(settings.node));
      return kExitCannotConnect;
    }
  }
  const JoinFailures failures = FetchJoinFailures(client, reports);
  if (settings.json) {
    for (const NodeReport& report : reports) {
      const auto lag = lags.find(report.id);
      Json json = AsJson(report, lag != lags.end() ? lag->second : 0);
      if (report.status && report.status->role == "leader") AddJoinFailures(json, failures);
      if (report.status) AddRequestId(settings, json, "status", report.id);
      PrintJson(json);
    }
  } else {
    PrintTable(reports, lags, failures);
    PrintHistoryAndLeases(reports);
    std::fflush(stdout);
  }
  if (settings.node != 0) return reports.front().status ? kExitOk : kExitCannotConnect;
  return Verdict(settings, reports);
}

}  // namespace

Command AddStatus(Syntax app) {
  Syntax status =
      app.Subcommand("status", "Show the role, term, indexes and staleness of every node");
  status.Footer(
      "Columns:\n"
      "  LAG      committed entries that the node has not applied\n"
      "  AGE      upper bound on the staleness of a local read right now\n"
      "  BOUND    highest AGE in the last ten seconds. Tighter bounded reads may need the leader\n"
      "  CONFIRM  typical latency of a read confirmation from the leader\n"
      "  LOG      size of the Raft log, in bytes\n"
      "  DATA     size of the database, in bytes\n"
      "  FREE     free space on the disk, in bytes\n"
      "  FEAT     active feature version, which rises once every member is upgraded and has no hold\n"
      "  ZONE     the node's --zone. Shown only if some node has one\n"
      "  PRIORITY the node's --leader-priority. Shown only if some node has one\n"
      "Exit codes: 0 a majority agrees on a leader, 5 no such majority, 6 no node is reachable.\n"
      "Examples:\n"
      "  quorate status\n"
      "  quorate status --json | jq 'select(.role == \"leader\")'");
  return {.syntax = status,
          .run = [](const Settings& settings, Interrupt&) { return ShowStatus(settings); }};
}

}  // namespace quorate::tools
