// quorate trace: lists slow and failed requests, and shows the latency of one across all nodes.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <ctime>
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

namespace quorate::tools {
namespace {

constexpr int kWaterfallWidth = 40;
constexpr std::size_t kMaxListedRequests = 20;

std::string TimeOfDay(std::int64_t at_ms) {
  const std::time_t seconds = at_ms / 1000;
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  char text[32];
  std::snprintf(text, sizeof(text), "%02d:%02d:%02d.%03d", utc.tm_hour, utc.tm_min, utc.tm_sec,
                static_cast<int>(at_ms % 1000));
  return text;
}

std::string FormatMs(double us) {
  char text[32];
  std::snprintf(text, sizeof(text), us < 1000 ? "%.2f ms" : "%.1f ms", us / 1000);
  return text;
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
    std::printf("  the node stood still for %s, for all or part of which the request waited\n",
                FormatMs(us).c_str());
  }
  if (const std::string blocker = DescribeBlocker(record); !blocker.empty()) {
    std::printf("  waited %s\n", blocker.c_str());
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
    std::printf("  %s%-8s%s |%s| %9s\n", longest ? Colour(STDOUT_FILENO, "33").c_str() : "",
                stage.c_str(), longest ? NoColour(STDOUT_FILENO).c_str() : "", bar.c_str(),
                FormatMs(us).c_str());
  }
}

// Prints when each node's fsync made the write's log entry durable.
void PrintDisks(const std::vector<NodeDocument>& entries, const Json& record) {
  const std::uint64_t completed_by = record.value("quorum_by", std::uint64_t{0});
  for (const NodeDocument& node : entries) {
    if (!node.document.is_object()) continue;
    const std::string note = node.report.id == completed_by ? ", which completed the majority" : "";
    if (!node.document.contains("sync_us")) {
      std::printf("  node %lu: no timing recorded for the entry%s\n", node.report.id, note.c_str());
      continue;
    }
    std::printf("  node %lu: on disk at %s, fsync took %s for %lu entries%s\n", node.report.id,
                TimeOfDay(node.document.value("synced_at_ms", std::int64_t{0})).c_str(),
                FormatMs(node.document.value("sync_us", 0.0)).c_str(),
                node.document.value("entries", std::uint64_t{0}), note.c_str());
  }
}

// Prints the leader's ReadIndex confirmation for the node that the client had contacted.
void PrintConfirmation(const Json& record) {
  std::printf("%snode %lu, asked by node %lu, %s the read%s at %s after %s\n",
              Colour(STDOUT_FILENO, "1").c_str(), record.value("node", std::uint64_t{0}),
              record.value("asked_by", std::uint64_t{0}),
              record.value("granted", false) ? "confirmed" : "could not confirm",
              NoColour(STDOUT_FILENO).c_str(),
              TimeOfDay(record.value("at_ms", std::int64_t{0})).c_str(),
              FormatMs(record.value("took_us", 0.0)).c_str());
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
  std::printf("%s%s \"%s\" %s node %lu, answered at %s after %s%s\n",
              Colour(STDOUT_FILENO, "1").c_str(), EscapedField(record, "operation").c_str(),
              EscapedField(record, "key").c_str(), origin.c_str(),
              record.value("node", std::uint64_t{0}),
              TimeOfDay(record.value("at_ms", std::int64_t{0})).c_str(),
              FormatMs(record.value("took_us", 0.0)).c_str(), NoColour(STDOUT_FILENO).c_str());
  if (record.contains("error")) {
    std::printf("  rejected, %s: %s\n", EscapedField(record["error"], "code").c_str(),
                EscapedField(record["error"], "message").c_str());
  }
  if (record.contains("trace_id")) {
    std::printf("  trace id %s\n", EscapedField(record, "trace_id").c_str());
  }
  PrintStages(record);
  PrintCauses(record);
  if (entries.empty()) return;
  std::printf("  log entry %lu:\n", record.value("index", std::uint64_t{0}));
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
    std::printf("no slow, timed-out or rejected requests %s\n",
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
  std::printf("%-12s %5s  %-16s %-*s%-12s %10s %8s  %-*s %s\n", "TIME (UTC)", "NODE", "REQUEST",
              user_width, user_heading, "OPERATION", "TOOK", "ATTEMPTS", cause_width, "BECAUSE",
              "KEY");
  for (const RequestGroup& group : groups) {
    const Json& slowest = group.slowest();
    std::string nodes;
    for (const std::uint64_t node : group.nodes) {
      nodes += (nodes.empty() ? "" : ",") + std::to_string(node);
    }
    const std::string blocker = DescribeBlocker(slowest);
    std::printf("%-12s %5s  %-16s %-*s%-12s %10s %8lu  %-*s %s%s%s\n",
                TimeOfDay(group.records.back().value("at_ms", std::int64_t{0})).c_str(),
                nodes.c_str(), EscapedField(slowest, "request_id").c_str(), user_width,
                user_of(group).c_str(), EscapedField(slowest, "operation").c_str(),
                FormatMs(slowest.value("took_us", 0.0)).c_str(), group.attempts, cause_width,
                FormatCauses(group).c_str(), EscapedField(slowest, "key").c_str(),
                blocker.empty() ? "" : "  ", blocker.c_str());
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
        std::printf("  repeated %zu more times, most recently at %s\n", repeated,
                    TimeOfDay(records[i].value("at_ms", std::int64_t{0})).c_str());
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
