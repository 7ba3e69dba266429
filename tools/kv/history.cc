// quorate history: switches history on and off, and shows its status and the versions of a key.
#include "src/format/history.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/types/errors.h"
#include "src/format/arguments.h"
#include "src/format/input_limits.h"
#include "tools/common/read_arguments.h"
#include "tools/kv/writes.h"

namespace quorate::tools {
namespace {

struct HistoryArguments {
  std::optional<std::string> prefix;
  std::string retention;  // these two are empty if they were not given
  std::string max_bytes;
  bool yes = false;
  std::optional<std::string> position;  // compact: the floor; show: --after
  std::string key;
  std::uint64_t limit = 0;
  ReadArguments read;
};

constexpr std::string_view kUnlimited = "unlimited";

// Zero means no limit, here and in ParseHistoryBytes().
Parsed<std::chrono::microseconds> ParseRetention(const std::string& text) {
  if (text == kUnlimited || text == "forever" || text == "0") return std::chrono::microseconds(0);
  return ParseDuration(text, input_limits::kMinRetention, input_limits::kMaxRetention);
}

Parsed<std::uint64_t> ParseHistoryBytes(const std::string& text) {
  return text == kUnlimited || text == "0" ? 0 : ParseSize(text, input_limits::kMinHistoryBytes);
}

template <typename Parse>
auto ErrorOfParser(Parse parse) {
  return [parse](const std::string& text) {
    const auto parsed = parse(text);
    return parsed ? std::string() : parsed.error();
  };
}

std::string DescribeCoveredKeys(const std::string& prefix) {
  return prefix.empty() ? "all keys" : "keys with the prefix '" + Escape(prefix) + "'";
}

std::string DescribeRetention(std::chrono::microseconds retention) {
  return retention.count() == 0 ? std::string(kUnlimited) : FormatDuration(retention);
}

std::string DescribeSizeLimit(std::uint64_t bytes) {
  return bytes == 0 ? std::string(kUnlimited) : FormatSize(bytes);
}

// Prints the notice, and asks for confirmation on a terminal.
bool ConfirmHistoryChange(const std::string& notice, bool yes) {
  std::cerr << notice;
  if (yes || !IsTerminal(STDIN_FILENO) || !IsTerminal(STDERR_FILENO)) return true;
  std::cerr << "Continue? [y/N] " << std::flush;
  std::string line;
  std::getline(std::cin, line);
  const std::string_view answer = Trimmed(line);
  if (answer == "y" || answer == "Y" || answer == "yes") return true;
  PrintError("cancelled: history was not changed");
  return false;
}

std::string DescribeHistoryCosts(const HistoryOptions& history) {
  return "History keeps the earlier versions of " + DescribeCoveredKeys(history.prefix) +
         ".\n"
         "  CPU:  a put of such a key costs about 3 times as much. Other keys are not affected.\n"
         "  Disk: each node stores the write rate times the retention (retention " +
         DescribeRetention(history.retention.value_or(input_limits::kDefaultRetention)) +
         ", size limit " +
         DescribeSizeLimit(history.max_bytes.value_or(input_limits::kDefaultHistoryBytes)) + ").\n";
}

// `json` has the fields that precede the floor, and `text` the words that do.
ExitCode FinishHistoryChange(const Settings& settings, Json json, const std::string& text,
                             const Result<HistoryReply>& reply) {
  if (!reply) return Report(settings, Json(), reply.error());
  json["floor"] = reply->floor;
  if (!settings.json) std::cout << text << '\n' << std::flush;
  return FinishWrite(settings, std::move(json), reply->write);
}

std::string DescribeFloor(const Result<HistoryReply>& reply) {
  return "the oldest readable revision is " + std::to_string(reply ? reply->floor : 0);
}

HistoryOptions MakeHistoryOptions(const HistoryArguments& arguments, const HistoryStatus& now) {
  HistoryOptions history{.prefix = arguments.prefix.value_or("")};
  if (!arguments.retention.empty()) {
    history.Retention(
        std::chrono::ceil<std::chrono::milliseconds>(*ParseRetention(arguments.retention)));
  }
  if (!arguments.max_bytes.empty()) history.MaxBytes(*ParseHistoryBytes(arguments.max_bytes));
  // Changing a limit does not require repeating the prefix.
  if (now.enabled && !arguments.prefix && (history.retention || history.max_bytes)) {
    history.prefix = now.prefix;
  }
  return history;
}

ExitCode SwitchHistoryOn(const Settings& settings, const HistoryArguments& arguments) {
  Client client(settings.client_options());
  const Result<HistoryPage> now = client.ReadHistory({.node = settings.node});
  if (!now) return Report(settings, Json(), now.error());
  const HistoryOptions history = MakeHistoryOptions(arguments, now->status);
  if (!now->status.enabled && !ConfirmHistoryChange(DescribeHistoryCosts(history), arguments.yes)) {
    return kExitOther;
  }
  const Result<HistoryReply> reply = client.EnableHistory(history, {.node = settings.node});
  if (!reply) return Report(settings, Json(), reply.error());
  Json json;
  json["enabled"] = true;
  const std::string& prefix = now->status.enabled ? now->status.prefix : history.prefix;
  AddBytes(json, "prefix", prefix);
  return FinishHistoryChange(
      settings, std::move(json),
      "history is on for " + DescribeCoveredKeys(prefix) + ", and " + DescribeFloor(reply), reply);
}

ExitCode SwitchHistoryOff(const Settings& settings, const HistoryArguments& arguments) {
  if (!ConfirmHistoryChange("Switching history off discards all earlier versions of keys.\n",
                            arguments.yes)) {
    return kExitOther;
  }
  Client client(settings.client_options());
  return FinishHistoryChange(settings, {{"enabled", false}}, "history is off",
                             client.DisableHistory({.node = settings.node}));
}

ExitCode RaiseHistoryFloor(const Settings& settings, const HistoryArguments& arguments) {
  Client client(settings.client_options());
  const CallOptions options{.node = settings.node};
  const Token floor = arguments.position ? *ParseWatchFrom(*arguments.position) : Token();
  const Result<HistoryReply> reply = floor.cluster_id != 0
                                         ? client.CompactHistory(floor, options)
                                         : client.CompactHistory(floor.index, options);
  return FinishHistoryChange(settings, Json(), DescribeFloor(reply), reply);
}

void PrintHistoryStatus(const HistoryPage& page) {
  const HistoryStatus& status = page.status;
  if (status.enabled) {
    std::cout << "history:    on for " << DescribeCoveredKeys(status.prefix) << '\n'
              << "floor:      " << status.floor << '\n'
              << "revision:   " << page.certificate.applied_index << '\n'
              << "retention:  " << DescribeRetention(status.retention) << '\n'
              << "size limit: " << DescribeSizeLimit(status.max_bytes) << '\n';
  } else {
    std::cout << "history:    off. To enable it, run `quorate history on [--prefix PREFIX]`\n";
  }
  if (!status.enabled && status.changes == 0) return;
  std::cout << "changes:    " << Grouped(status.changes)
            << (status.enabled ? "" : ", being removed") << "\nbytes:      " << Bytes(status.bytes)
            << '\n';
}

ExitCode ShowHistoryStatus(const Settings& settings, const HistoryArguments& arguments) {
  Client client(settings.client_options());
  const Result<HistoryPage> page = client.ReadHistory(arguments.read.options(settings));
  if (!page) return Report(settings, Json(), page.error());
  if (settings.json) {
    Json json;
    AddHistoryStatus(json, page->status);
    AddReadReply(json, *page);
    PrintJsonReply(settings, std::move(json));
  } else {
    PrintHistoryStatus(*page);
  }
  PrintReadReply(settings, *page);
  return kExitOk;
}

ExitCode PrintCurrentToken(const Settings& settings, const HistoryArguments& arguments) {
  Client client(settings.client_options());
  const Result<HistoryPage> page = client.ReadHistory(arguments.read.options(settings));
  if (!page) return Report(settings, Json(), page.error());
  if (settings.json) {
    Json json;
    AddReadReply(json, *page);
    PrintJsonReply(settings, std::move(json));
  } else {
    std::cout << ToString(page->position()) << '\n';
  }
  if (!page->status.enabled) {
    PrintError("history is off, so this token cannot be used with as-of. See `quorate history on`");
  }
  return kExitOk;
}

void PrintKeyVersion(const Settings& settings, const std::string& key, const KeyVersion& version) {
  if (settings.json) return PrintJsonReply(settings, ToJson(key, version));
  std::cout << version.revision << (version.deleted ? "\tdel" : "\tput");
  if (!version.deleted) std::cout << '\t' << version.version << '\t' << Escape(version.value);
  std::cout << '\n';
}

// Returns the versions that follow `query.after` in the state of the page `first`. Versions never
// change, so a later state has them unless they have been compacted.
Result<HistoryPage> ListLaterVersions(Client& client, const VersionQuery& query,
                                      const HistoryPage& first, ReadOptions options) {
  options.Level(AtLeast(first.position())).Sla({});
  Result<HistoryPage> page = client.ListVersions(query, options);
  if (!page) return page;
  const std::uint64_t floor = page->status.floor;
  if (floor > std::max(first.status.floor, query.after)) {
    return std::unexpected(internal::MakeError(
        ErrorCode::kCompacted, ErrorClass::kFinal,
        "the history was compacted while it was listed, so the output is incomplete: list it again",
        floor, query.after));
  }
  const auto is_later = [&first](const KeyVersion& version) {
    return version.revision > first.position().index;
  };
  if (std::erase_if(page->versions, is_later) > 0) page->more = false;
  return page;
}

ExitCode ShowKeyVersions(const Settings& settings, const HistoryArguments& arguments) {
  Client client(settings.client_options());
  VersionQuery query{.key = arguments.key};
  if (arguments.position) query.after = ParseWatchFrom(*arguments.position)->index;
  const ReadOptions options = arguments.read.options(settings);
  const Result<HistoryPage> first = client.ListVersions(query, options);
  std::uint64_t shown = 0;
  for (auto page = first;; page = ListLaterVersions(client, query, *first, options)) {
    if (!page) return Report(settings, KeyJson(arguments.key), page.error());
    for (const KeyVersion& version : page->versions) {
      PrintKeyVersion(settings, arguments.key, version);
      query.after = version.revision;
      if (++shown == arguments.limit) return kExitOk;
    }
    if (!page->more || page->versions.empty() || !std::cout) break;
  }
  if (shown > 0) return kExitOk;
  PrintError("key not found: history has no such versions");
  return kExitNotFound;
}

using HistoryRunner = ExitCode (*)(const Settings&, const HistoryArguments&);

// Each command gets its own arguments, because they all read the environment.
Command MakeHistoryCommand(Syntax syntax, void (*declare)(Syntax, HistoryArguments&),
                           HistoryRunner run) {
  const auto arguments = std::make_shared<HistoryArguments>();
  declare(syntax, *arguments);
  return {.syntax = syntax, .run = [arguments, run](const Settings& settings, Interrupt&) {
            return run(settings, *arguments);
          }};
}

void DeclareHistoryOn(Syntax on, HistoryArguments& arguments) {
  on.Option("--prefix", arguments.prefix, "Keep history for keys with this prefix (default: all)")
      .NotInConfig();
  on.Option("--retention", arguments.retention, "Keep versions for this long (default: 1h)")
      .Check(ErrorOfParser(ParseRetention), "DURATION|unlimited")
      .NotInConfig();
  on.Option("--max-bytes", arguments.max_bytes,
            "Remove the oldest versions early to stay below this size (default: 2GiB, or a quarter "
            "of --max-database-bytes if that is less)")
      .Check(ErrorOfParser(ParseHistoryBytes), "SIZE|unlimited")
      .NotInConfig();
  on.Flag("-y,--yes", arguments.yes, "Do not ask for confirmation on a terminal").NotInConfig();
  on.Footer(
      "A put under the prefix costs about 3 times the CPU, and each node's disk holds the write\n"
      "rate times the retention. The command first prints these costs, and asks for confirmation\n"
      "on a terminal.\n"
      "If history is on, it changes only the given limits. Another prefix needs `history off`.\n"
      "It requires administrator permission.\n"
      "Examples:\n"
      "  quorate history on\n"
      "  quorate history on --retention 24h --max-bytes 10GiB --yes");
}

void DeclareHistoryOff(Syntax off, HistoryArguments& arguments) {
  off.Flag("-y,--yes", arguments.yes, "Do not ask for confirmation on a terminal").NotInConfig();
  off.Footer(
      "Current values stay.\n"
      "It requires administrator permission.\n"
      "Examples:\n"
      "  quorate history off --yes");
}

void DeclareHistoryStatus(Syntax status, HistoryArguments& arguments) {
  AddLevelOptions(status, arguments.read, ReadLevels::kWithoutAsOf);
  status.Footer(
      "The floor is the oldest index that can be read.\n"
      "Examples:\n"
      "  quorate history status\n"
      "  quorate history status --json | jq .floor");
}

void DeclareHistoryToken(Syntax token, HistoryArguments& arguments) {
  AddLevelOptions(token, arguments.read, ReadLevels::kWithoutAsOf);
  token.Footer(
      "All reads with --read as-of:TOKEN see that one state, on any node.\n"
      "Examples:\n"
      "  quorate history token\n"
      "  token=$(quorate history token)\n"
      "  quorate scan accounts/ --read \"as-of:$token\"");
}

void DeclareHistoryCompact(Syntax compact, HistoryArguments& arguments) {
  compact.Option("floor", arguments.position, "Oldest index to keep (default: the current one)")
      .Check(ErrorOfParser(ParseRevision), "TOKEN|INDEX")
      .NotInConfig();
  compact.Footer(
      "Reads below the floor fail with COMPACTED. Old versions are removed in the background.\n"
      "Exit codes: 0 done, 5 the floor is already higher or the index is in the future.\n"
      "Examples:\n"
      "  quorate history compact\n"
      "  quorate history compact 1093");
}

void DeclareHistoryShow(Syntax show, HistoryArguments& arguments) {
  show.Option("key", arguments.key, "Key (1 to 4096 bytes)").Required().NotInConfig();
  show.Option("--after", arguments.position, "Start after this index")
      .Check(ErrorOfParser(ParseWatchFrom), "TOKEN|INDEX")
      .NotInConfig();
  show.Option("--limit", arguments.limit, "Stop after this many versions").Positive().NotInConfig();
  AddLevelOptions(show, arguments.read, ReadLevels::kWithoutAsOf);
  show.Footer(
      "Each version is one line of tab-separated fields, oldest first: the index, put or del,\n"
      "and for a put the version number and the value, escaped as in `quorate scan`.\n"
      "Exit codes: 0 found, 2 the key is not covered by history, 3 no version was found.\n"
      "Examples:\n"
      "  quorate history show accounts/alice\n"
      "  quorate history show accounts/alice --after 1093 --json");
}

}  // namespace

std::vector<Command> AddHistory(Syntax app) {
  const Syntax history = app.Subcommand("history", "Keep and read earlier versions of keys");
  history.Footer(
      "Examples:\n"
      "  quorate history on\n"
      "  quorate history show accounts/alice\n"
      "  quorate get accounts/alice --read as-of:1093");
  return {MakeHistoryCommand(history.Subcommand("on", "Enable history, or change its limits"),
                             DeclareHistoryOn, SwitchHistoryOn),
          MakeHistoryCommand(history.Subcommand("off", "Disable history and discard old versions"),
                             DeclareHistoryOff, SwitchHistoryOff),
          MakeHistoryCommand(history.Subcommand("status", "Show the prefix, floor and size"),
                             DeclareHistoryStatus, ShowHistoryStatus),
          MakeHistoryCommand(history.Subcommand("token", "Print a token for the current state"),
                             DeclareHistoryToken, PrintCurrentToken),
          MakeHistoryCommand(history.Subcommand("compact", "Discard versions below an index"),
                             DeclareHistoryCompact, RaiseHistoryFloor),
          MakeHistoryCommand(history.Subcommand("show", "List the versions of a key"),
                             DeclareHistoryShow, ShowKeyVersions),
          HelpCommand(history)};
}

}  // namespace quorate::tools
