// quorate doctor: diagnoses the cluster and suggests remedies.
#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdio>
#include <format>
#include <fstream>
#include <iostream>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/incidents.h"
#include "tools/common/command.h"
#include "tools/common/node_documents.h"
#include "tools/common/output.h"
#include "tools/doctor/bundle.h"

namespace quorate::tools::doctor {
namespace {

using diagnosis::Finding;
using diagnosis::Findings;
using diagnosis::Histories;
using diagnosis::Incident;
using diagnosis::Kind;
using diagnosis::NodeHistory;

struct DoctorOptions {
  std::string bundle;
  bool incidents = false;
};

void Print(const Finding& finding) {
  std::println(std::cout, "{}{}{} {}\n    Do: {}", Colour(STDOUT_FILENO, "31"),
               DisplayName(finding.kind), NoColour(STDOUT_FILENO), finding.description,
               finding.advice);
}

Json AsJson(const Finding& finding) {
  return {{"finding", DisplayName(finding.kind)},
          {"what", finding.description},
          {"do", finding.advice},
          {"nodes", finding.nodes}};
}

Json AsJson(const Incident& incident) {
  return {{"incident", DisplayName(incident.kind)},
          {"what", incident.description},
          {"nodes", incident.nodes},
          {"ended_ms_ago", std::llround(incident.ended_ago.count())},
          {"duration_ms", std::llround(incident.duration.count())},
          {"duration_at_least", incident.at_least}};
}

// Kinds are in lower case, so that a script that searches for a finding does not match an incident.
void PrintIncidents(const std::vector<Incident>& incidents) {
  if (incidents.empty()) return;
  std::println(std::cout, "\nIncidents of the last ten minutes that have ended:");
  for (const Incident& incident : incidents) {
    std::string kind = DisplayName(incident.kind);
    for (char& c : kind) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    const std::string ago = diagnosis::FormatDuration(incident.ended_ago) + " ago";
    const std::string when = incident.duration.count() > 0
                                 ? "ended " + ago +
                                       (incident.at_least ? " after at least " : " after about ") +
                                       diagnosis::FormatDuration(incident.duration)
                                 : ago;
    std::println(std::cout, "  {}{}{}, {}: {}", Colour(STDOUT_FILENO, "33"), kind,
                 NoColour(STDOUT_FILENO), when, incident.description);
  }
}

// Programs take every line for a current finding, so incidents need a flag.
void PrintIncidentsAsJson(const std::vector<Incident>& incidents, bool requested) {
  if (requested) {
    for (const Incident& incident : incidents) PrintJson(AsJson(incident));
  } else if (!incidents.empty()) {
    const std::string note = std::format(
        "note: add --incidents to list the incidents that have ended ({})\n", incidents.size());
    std::fputs(note.c_str(), stderr);
  }
}

void PrintHealthy(const Histories& nodes, bool had_incidents) {
  double writes = 0;
  double reads = 0;
  std::size_t with_history = 0;
  for (const NodeHistory& node : nodes) {
    writes += node.Sum("/writes/count", 10) / 10;
    reads += node.Sum("/reads/count", 10) / 10;
    if (node.has_history()) ++with_history;
  }
  std::println(std::cout, "{}healthy{}: {} {} of {} nodes; {} writes/s, {} reads/s",
               Colour(STDOUT_FILENO, "32"), NoColour(STDOUT_FILENO),
               had_incidents ? "no current problems (see the incidents below) on"
                             : "no problems found in the recent history of",
               with_history, nodes.size(), Grouped(static_cast<std::uint64_t>(writes)),
               Grouped(static_cast<std::uint64_t>(reads)));
}

// Most rules need a node's history, so their silence proves nothing without it.
void AddMissingHistories(const std::vector<NodeDocument>& documents, Findings& findings) {
  std::set<std::uint64_t> missing;
  for (const NodeDocument& node : documents) {
    if (!node.error.empty()) missing.insert(node.report.id);
  }
  if (missing.empty()) return;
  findings.push_back(
      {Kind::kUnchecked, "the history of " + diagnosis::NameNodes(missing) + " could not be read",
       "see the errors above. With access control, doctor needs an administrator", missing});
}

ExitCode RunDoctor(const Settings& settings, const DoctorOptions& options) {
  BulkClient client = settings.bulk_client();
  const std::vector<NodeReport> reports = AskEverybody(client, settings.endpoints);
  const bool all_unreachable = std::ranges::none_of(
      reports, [](const NodeReport& report) { return report.status.has_value(); });
  if (all_unreachable) {
    PrintError("no node can be reached: " + reports.front().status.error().detail);
    return kExitCannotConnect;
  }
  const std::vector<NodeDocument> documents = FetchNodeDocuments(client, reports, "history/600");
  const Histories nodes(documents.begin(), documents.end());
  Findings findings = Diagnose(nodes);
  const auto is_reminder = [](const Finding& finding) {
    return finding.kind == Kind::kVersionHeld || finding.kind == Kind::kBackupOverdue;
  };
  if (std::ranges::all_of(findings, is_reminder)) AddMissingHistories(documents, findings);
  for (const NodeDocument& node : documents) {
    if (node.error.empty() || !node.report.status) continue;
    PrintError("node " + std::to_string(node.report.id) +
               " did not return its history: " + node.error);
  }
  for (const Finding& finding : findings) {
    settings.json ? PrintJson(AsJson(finding)) : Print(finding);
  }
  const std::vector<Incident> incidents = EndedIncidents(nodes);
  if (settings.json) {
    PrintIncidentsAsJson(incidents, options.incidents);
  } else {
    if (findings.empty()) PrintHealthy(nodes, !incidents.empty());
    PrintIncidents(incidents);
  }
  if (!options.bundle.empty()) {
    const ExitCode written = WriteBundle(client, documents, options.bundle);
    if (written != kExitOk) return written;
  }
  return findings.empty() ? kExitOk : kExitOther;
}

}  // namespace
}  // namespace quorate::tools::doctor

namespace quorate::tools {

Command AddDoctor(Syntax app) {
  const auto options = std::make_shared<doctor::DoctorOptions>();
  Syntax syntax = app.Subcommand("doctor", "Diagnose cluster problems and suggest fixes");
  syntax
      .Option("--bundle", options->bundle,
              "Also write a support bundle to this file, with each node's status, settings, "
              "history, recent requests and log. Keys and values are removed")
      .NotInConfig();
  syntax
      .Flag("--incidents", options->incidents,
            "With --json, also print the incidents that have ended. Text output always lists them")
      .NotInConfig();
  syntax.Footer(
      "Current problems are listed first, the most severe at the top. Incidents of the last ten\n"
      "minutes that have ended follow, and do not affect the exit code.\n"
      "Exit: 0 healthy, 1 problems found, 6 no node is reachable.\n"
      "Examples:\n"
      "  quorate doctor\n"
      "  quorate --json doctor --incidents\n"
      "  quorate doctor --bundle report.json");
  return {.syntax = syntax, .run = [options](const Settings& settings, Interrupt&) {
            return doctor::RunDoctor(settings, *options);
          }};
}

}  // namespace quorate::tools
