// quorate trace: lists slow and failed requests, and shows the latency of one across all nodes.
#include <algorithm>
#include <chrono>
#include <cstring>
#include <format>
#include <iostream>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/common/user_name.h"
#include "src/format/request_filter.h"
#include "src/format/request_groups.h"
#include "tools/common/command.h"
#include "tools/common/node_documents.h"
#include "tools/common/output.h"
#include "tools/common/padding.h"

namespace quorate::tools {
namespace {

constexpr int kWaterfallWidth = 40;
constexpr std::size_t kMaxListedRequests = 20;

std::string TimeOfDay(std::int64_t at_ms) {
  return std::format("{:%T}", std::chrono::sys_days() + std::chrono::milliseconds(at_ms));
}

std::string FormatMs(double us) {
  return std::format("{:.{}f} ms", us / 1000, us < 1000 ? 2 : 1);
}

// Any field may contain bytes that a client chose.
std::string EscapedField(const Json& record, const char* field) {
  return Escape(record.value(field, ""));
}

// The request records of all nodes, sorted by time, each with its node's id added.
std::vector<Json> RecordsOf(const std::vector<NodeDocument>& documents) {
  std::vector<Json> records;
  for (const NodeDocument& node : documents) {
    if (!node.document.is_object()) continue;
    for (const Json& one : node.document.value("requests", Json::array())) {
      records.push_back(one);
      records.back()["node"] = node.report.id;
    }
  }
  std::ranges::stable_sort(
      records, {}, [](const Json& record) { return record.value("at_ms", std::int64_t{0}); });
  return records;
}

// The work that the request waited for, or an empty string.
std::string DescribeBlocker(const Json& record) {
  if (!record.contains("behind")) return "";
  const std::string key = EscapedField(record.value("blocker", Json::object()), "key");
  return "behind " + EscapedField(record, "behind") + (key.empty() ? "" : ", key \"" + key + "\"");
}

// Explains the stages whose names do not show the cause.
void PrintCauses(const Json& record) {
  if (const double us = record.value("stages_us", Json::object()).value("stall", 0.0); us > 0) {
    std::println(std::cout,
                 "  the node stood still for {}, for all or part of which the request waited",
                 FormatMs(us));
  }
  if (const std::string blocker = DescribeBlocker(record); !blocker.empty()) {
    std::println(std::cout, "  waited {}", blocker);
  }
}

void PrintStages(const Json& record) {
  const double total = std::max(record.value("took_us", 0.0), 1.0);
  double before = 0;
  const Json stages = record.value("stages_us", Json::object());
  for (const auto& [stage, took] : stages.items()) {
    const double us = took.get<double>();
    const int from = static_cast<int>(before / total * kWaterfallWidth);
    const int to = std::max(from + 1, static_cast<int>((before + us) / total * kWaterfallWidth));
    before += us;
    std::string bar(static_cast<std::size_t>(std::min(from, kWaterfallWidth - 1)), ' ');
    for (int i = from; i < std::min(to, kWaterfallWidth); ++i) bar += "\u2588";
    bar += std::string(static_cast<std::size_t>(std::max(kWaterfallWidth - to, 0)), ' ');
    const bool longest = record.value("because", "") == stage;
    std::println(std::cout, "  {}{:8}{} |{}| {:>9}", longest ? Colour(STDOUT_FILENO, "33") : "",
                 stage, longest ? NoColour(STDOUT_FILENO) : "", bar, FormatMs(us));
  }
}

// Prints when each node's fsync made the write's log entry durable.
void PrintDisks(const std::vector<NodeDocument>& entries, const Json& record) {
  const std::uint64_t completed_by = record.value("quorum_by", std::uint64_t{0});
  for (const NodeDocument& node : entries) {
    if (!node.document.is_object()) continue;
    const std::string note = node.report.id == completed_by ? ", which completed the majority" : "";
    if (!node.document.contains("sync_us")) {
      std::println(std::cout, "  node {}: no timing recorded for the entry{}", node.report.id,
                   note);
      continue;
    }
    std::println(std::cout, "  node {}: on disk at {}, fsync took {} for {} entries{}",
                 node.report.id, TimeOfDay(node.document.value("synced_at_ms", std::int64_t{0})),
                 FormatMs(node.document.value("sync_us", 0.0)),
                 node.document.value("entries", std::uint64_t{0}), note);
  }
}

// Prints the leader's ReadIndex confirmation for the node that the client had contacted.
void PrintConfirmation(const Json& record) {
  std::println(std::cout, "{}node {}, asked by node {}, {} the read{} at {} after {}",
               Colour(STDOUT_FILENO, "1"), record.value("node", std::uint64_t{0}),
               record.value("asked_by", std::uint64_t{0}),
               record.value("granted", false) ? "confirmed" : "could not confirm",
               NoColour(STDOUT_FILENO), TimeOfDay(record.value("at_ms", std::int64_t{0})),
               FormatMs(record.value("took_us", 0.0)));
}

void PrintRequest(const Json& record, const std::vector<NodeDocument>& entries) {
  if (record.contains("asked_by")) return PrintConfirmation(record);
  const std::string client = EscapedField(record, "client");
  std::string origin =
      record.contains("user") ? "of user " + EscapedField(record, "user") + " " : "";
  origin += record.contains("port")
                ? "as a whole call on the " + EscapedField(record, "port") + " port of"
                : "by " + (client.empty() ? "an unnamed client" : client) + ", " +
                      EscapedField(record, "consistency") + " through";
  std::println(std::cout, "{}{} \"{}\" {} node {}, answered at {} after {}{}",
               Colour(STDOUT_FILENO, "1"), EscapedField(record, "operation"),
               EscapedField(record, "key"), origin, record.value("node", std::uint64_t{0}),
               TimeOfDay(record.value("at_ms", std::int64_t{0})),
               FormatMs(record.value("took_us", 0.0)), NoColour(STDOUT_FILENO));
  if (record.contains("error")) {
    std::println(std::cout, "  rejected, {}: {}", EscapedField(record["error"], "code"),
                 EscapedField(record["error"], "message"));
  }
  if (record.contains("trace_id")) {
    std::println(std::cout, "  trace id {}", EscapedField(record, "trace_id"));
  }
  PrintStages(record);
  PrintCauses(record);
  if (entries.empty()) return;
  std::println(std::cout, "  log entry {}:", record.value("index", std::uint64_t{0}));
  PrintDisks(entries, record);
}

// A client retries until its deadline and may get the same error each time. Returns how many
// records directly after `records[first]` repeat its error.
std::size_t CountRepeated(const std::vector<Json>& records, std::size_t first) {
  const auto error_key = [](const Json& record) {
    const Json error = record.value("error", Json::object());
    return std::tuple(record.value("node", std::uint64_t{0}), record.value("request_id", ""),
                      error.value("code", ""));
  };
  std::size_t end = first + 1;
  while (end < records.size() && records[first].contains("error") &&
         error_key(records[end]) == error_key(records[first])) {
    ++end;
  }
  return end - first - 1;
}

// "NO_LEADER", or "NOT_LEADER,sync" if the attempts had different causes.
std::string FormatCauses(const RequestGroup& group) {
  std::string text;
  for (const auto& [cause, attempts] : group.causes) {
    text += (text.empty() ? "" : ",") + Escape(cause);
  }
  return text;
}

// The width of a column, including its heading.
template <typename Format>
int WidthOf(const std::vector<RequestGroup>& groups, std::size_t heading, const Format& format) {
  for (const RequestGroup& group : groups) heading = std::max(heading, format(group).size());
  return static_cast<int>(heading);
}

// Prints one row per request id, with the time of its last attempt and the latency of its slowest.
void PrintList(const std::vector<Json>& records, bool is_filtered) {
  if (records.empty()) {
    std::println(std::cout, "no slow, timed-out or rejected requests {}",
                 is_filtered ? "match the filters" : "are recorded");
    return;
  }
  std::vector<RequestGroup> groups = GroupByRequestId(records);
  if (groups.size() > kMaxListedRequests) {
    groups.erase(groups.begin(), groups.end() - static_cast<std::ptrdiff_t>(kMaxListedRequests));
  }
  // The column is omitted if there are no users.
  const auto user_of = [](const RequestGroup& group) {
    const std::string user = EscapedField(group.slowest(), "user");
    return user.empty() ? user : user + " ";
  };
  const char* const user_heading = WidthOf(groups, 0, user_of) > 0 ? "USER " : "";
  const int user_width = WidthOf(groups, std::strlen(user_heading), user_of);
  const int cause_width = WidthOf(groups, std::strlen("BECAUSE "), FormatCauses);
  std::println(std::cout, "{:12} {:>5}  {:16} {:{}}{:12} {:>10} {:>8}  {:{}} {}", "TIME (UTC)",
               "NODE", "REQUEST", user_heading, user_width, "OPERATION", "TOOK", "ATTEMPTS",
               "BECAUSE", cause_width, "KEY");
  for (const RequestGroup& group : groups) {
    const Json& slowest = group.slowest();
    std::string nodes;
    for (const std::uint64_t node : group.nodes) {
      nodes += (nodes.empty() ? "" : ",") + std::to_string(node);
    }
    const std::string blocker = DescribeBlocker(slowest);
    std::println(
        std::cout, "{:12} {:>5}  {} {}{} {:>10} {:8}  {} {}{}{}",
        TimeOfDay(group.records.back().value("at_ms", std::int64_t{0})), nodes,
        PadToBytes(EscapedField(slowest, "request_id"), 16), PadToBytes(user_of(group), user_width),
        PadToBytes(EscapedField(slowest, "operation"), 12), FormatMs(slowest.value("took_us", 0.0)),
        group.attempts, PadToBytes(FormatCauses(group), cause_width), EscapedField(slowest, "key"),
        blocker.empty() ? "" : "  ", blocker);
  }
}

// Reports the nodes that returned no document.
void PrintNodeErrors(const std::vector<NodeDocument>& documents) {
  for (const NodeDocument& node : documents) {
    if (node.error.empty()) continue;
    PrintError("node " + std::to_string(node.report.id) + " at " + node.report.address + ": " +
               node.error);
  }
}

// Whether a node has limited its reply to the caller's own requests.
bool IsRestricted(const std::vector<NodeDocument>& documents) {
  return std::ranges::any_of(
      documents, [](const NodeDocument& node) { return node.document.contains("only_user"); });
}

ExitCode Trace(const Settings& settings, const RequestFilter& filter) {
  const std::string& request_id = filter.id;
  if (filter.key_prefix.size() > kTracedKeyBytes) {
    PrintError("nodes record only the first " + std::to_string(kTracedKeyBytes) +
               " bytes of a key, so the rest of --prefix is not compared");
  }
  Client client(settings.client_options());
  const std::vector<NodeReport> nodes = AskEverybody(client, settings.endpoints);
  const std::vector<NodeDocument> documents =
      FetchNodeDocuments(client, nodes, DocumentNameOf(filter));
  std::vector<Json> records = RecordsOf(documents);
  const bool all_failed = std::ranges::all_of(
      documents, [](const NodeDocument& node) { return node.document.is_null(); });
  PrintNodeErrors(documents);
  if (all_failed) return kExitCannotConnect;
  const bool is_restricted = IsRestricted(documents);
  if (request_id.empty() && !settings.json) {
    PrintList(records, filter != RequestFilter());
    if (is_restricted) PrintError("only an administrator also sees the requests of other users");
    return kExitOk;
  }
  for (std::size_t i = 0; i < records.size(); ++i) {
    Json& record = records[i];
    const std::uint64_t index = record.value("index", std::uint64_t{0});
    std::vector<NodeDocument> entries;
    if (index != 0 && !request_id.empty() && !is_restricted) {
      entries = FetchNodeDocuments(client, nodes, "entries/" + std::to_string(index));
    }
    if (!settings.json) {
      PrintRequest(record, entries);
      if (const std::size_t repeated = CountRepeated(records, i); repeated > 0) {
        i += repeated;
        std::println(std::cout, "  repeated {} more times, most recently at {}", repeated,
                     TimeOfDay(records[i].value("at_ms", std::int64_t{0})));
      }
      continue;
    }
    for (const NodeDocument& entry : entries) record["disks"].push_back(entry.document);
    PrintJson(record);
  }
  if (!records.empty() || request_id.empty()) return kExitOk;
  if (!settings.json) {
    PrintError("no node has a record of request " + Escape(request_id) +
               (is_restricted ? " by this user" : "") +
               ". Each node keeps 2,000 slow, timed-out or rejected requests, the last "
               "1,000 that were first on their connection, and a short-lived sample of the rest");
  }
  return kExitNotFound;
}

}  // namespace

Command AddTrace(Syntax app) {
  struct Arguments {
    RequestFilter filter;
    std::string slower_than;
  };
  const auto arguments = std::make_shared<Arguments>();
  Syntax trace = app.Subcommand("trace", "Show the latency of a request by stage");
  const Argument request =
      trace
          .Option(
              "request", arguments->filter.id,
              "Request id from an error or a log, or an OpenTelemetry trace id. Omit it to list "
              "recent slow, timed-out and rejected requests, one row per request id")
          .NotInConfig();
  trace.Option("--by", arguments->filter.user, "List only the requests of this user")
      .Check(
          [](const std::string& user) {
            return IsValidUserName(user) ? "" : std::string(kUserNameRule);
          },
          "USER")
      .Excludes(request)
      .NotInConfig();
  trace
      .Option("--prefix", arguments->filter.key_prefix,
              "List only the requests whose first key has this prefix")
      .Excludes(request)
      .NotInConfig();
  trace
      .Option("--slower-than", arguments->slower_than,
              "List only the requests that took at least this long")
      .Duration(std::chrono::seconds(0), std::chrono::hours(1))
      .Excludes(request)
      .NotInConfig();
  trace.Footer(
      "With access control, a user who is not an administrator sees only their own requests.\n"
      "Write stages: global (the wait of a global prefix), queue (waiting to enter the log), "
      "sync (local fsync), quorum (replication), apply.\n"
      "Read stages: confirm (leader confirmation), apply, read (storage).\n"
      "Stages of a delayed HTTP or etcd call: gateway (waiting for a turn), memory (waiting for "
      "memory), serve (the rest).\n"
      "Any request may have the stage stall, in which the node stood still.\n"
      "Exit: 0 found, 3 no node has a record of the request, 6 no node has answered.\n"
      "Examples:\n"
      "  quorate trace\n"
      "  quorate trace --by shop --prefix shop/cart/ --slower-than 200ms\n"
      "  quorate trace 7d2mx-6jq");
  return {.syntax = trace, .run = [arguments](const Settings& settings, Interrupt&) {
            if (const auto least = ParseDuration(arguments->slower_than)) {
              arguments->filter.min_duration = *least;
            }
            return Trace(settings, arguments->filter);
          }};
}

}  // namespace quorate::tools
