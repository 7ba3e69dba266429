// quorate elect: campaigns in an election, or prints its leaders.
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/kv/lock_holder.h"

namespace quorate::tools {
namespace {

struct ElectArguments {
  HoldArguments hold;
  std::optional<std::string> value;
  bool listen = false;
  std::uint64_t limit = 0;
};

// Returns false if stdout has failed.
bool PrintElectionLeader(const Settings& settings, const std::string& name,
                         const LeaderInfo& leader) {
  if (settings.json) {
    Json json;
    AddBytes(json, "election", name);
    json["found"] = leader.found;
    if (leader.found) {
      AddBytes(json, "value", leader.value);
      json["fencing_token"] = leader.fencing_token;
    }
    PrintJsonReply(settings, json);
  } else if (leader.found) {
    std::cout << leader.fencing_token << '\t' << Escape(leader.value) << '\n';
  } else {
    PrintError(Escape(name) + " has no leader");
  }
  return bool(std::cout.flush());
}

ExitCode ListenToElection(const Settings& settings, Interrupt& interrupt,
                          const ElectArguments& arguments) {
  Client client(settings.client_options());
  const std::string& name = arguments.hold.name;
  const Cancellation stop = Cancellation::Make();
  interrupt.SetHandler([stop] { stop.Cancel(); });
  // Observe() would wait for nodes that have never answered.
  Result<LeaderInfo> last = client.Leader(name, {.node = settings.node, .cancellation = stop});
  std::uint64_t leaders = 0;
  const auto print = [&](const LeaderInfo& leader) {
    return PrintElectionLeader(settings, name, leader) &&
           (!leader.found || ++leaders != arguments.limit);
  };
  const auto report_trouble = [](const std::string& trouble) {
    PrintError(trouble.empty() ? "the election is up to date again" : "waiting: " + trouble);
  };
  if (last || last.error().code != ErrorCode::kCannotConnect) {
    last = client.Observe(
        name, print, {.node = settings.node, .cancellation = stop, .on_trouble = report_trouble});
  }
  if (interrupt.raised()) return kExitInterrupted;
  if (!last) return Report(settings, Json(), last.error());
  return std::cout ? kExitOk : kExitOther;
}

// Returns an empty string if the arguments fit together.
std::string FindElectUsageError(const ElectArguments& arguments) {
  if (arguments.listen) {
    if (!arguments.value && !arguments.hold.wait) return "";
    return "--listen takes no value, command or --wait: remove them, or remove --listen";
  }
  if (!arguments.value) return "give the value to publish as the leader, or use --listen";
  if (arguments.limit != 0) return "--limit applies only to --listen";
  if (arguments.value->size() <= kMaxElectionValueBytes) return "";
  return "the value exceeds the limit of " + std::to_string(kMaxElectionValueBytes) + " bytes";
}

ExitCode Elect(const Settings& settings, Interrupt& interrupt, const ElectArguments& arguments) {
  if (const std::string error = FindElectUsageError(arguments); !error.empty()) {
    PrintError(error);
    return kExitUsage;
  }
  if (arguments.listen) return ListenToElection(settings, interrupt, arguments);
  const std::string value = arguments.value.value_or("");
  CommandLock lock(CommandLock::Kind::kElection, settings, interrupt, arguments.hold);
  if (const ExitCode code = lock.Acquire(value); code != kExitOk) return code;
  if (!arguments.hold.command.empty()) return lock.RunCommand();
  const LeaderInfo self{.found = true, .value = value, .fencing_token = lock.fencing_token()};
  if (!PrintElectionLeader(settings, arguments.hold.name, self)) return kExitOther;
  return lock.HoldUntilSignal();
}

}  // namespace

Command AddElect(Syntax app) {
  auto arguments = std::make_shared<ElectArguments>();
  HoldArguments& hold = arguments->hold;
  Syntax elect = app.Subcommand("elect", "Campaign in a leader election, or observe it");
  elect.Option("name", hold.name, "Key to use for the election").Required().NotInConfig();
  elect.Option("proposal", arguments->value, "Value to publish while leading, such as an address")
      .NotInConfig();
  elect.Option("command", hold.command, "Command to run while leading, after --").NotInConfig();
  elect.Flag("-l,--listen", arguments->listen, "Print each leader instead of campaigning")
      .NotInConfig();
  elect.Option("--limit", arguments->limit, "With --listen, exit after this many leaders or values")
      .Positive()
      .NotInConfig();
  elect.Option("--ttl", hold.ttl, "End the leadership after this long without a keepalive")
      .Duration(std::chrono::seconds(1), kLongest)
      .ShowDefault();
  elect
      .Option("--wait", hold.wait,
              "Wait at most this long to be elected (0s: do not wait, default: no limit)")
      .Duration(std::chrono::seconds(0), kLongest)
      .NotInConfig();
  elect.Footer(
      "The election is among your own processes. For the cluster's leader, see `quorate leader`.\n"
      "Candidates are elected in order of arrival. Without a command, the winner prints its "
      "fencing\n"
      "token and value, separated by a tab, and leads until SIGINT or SIGTERM. A command runs as "
      "in\n"
      "`quorate lock`, and its end resigns. --listen prints the same line for each leader.\n"
      "Exit codes: 0 resigned, or the command's own status, or 4 not elected within --wait,\n"
      "5 leadership lost, 127 command cannot be run, 130 interrupted.\n"
      "Examples:\n"
      "  quorate elect scheduler --wait 30s -- sleep 5\n"
      "  quorate elect scheduler host-a\n"
      "  quorate elect scheduler --listen\n"
      "  quorate elect scheduler --listen --limit 1 --json");
  return {.syntax = elect, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            return Elect(settings, interrupt, *arguments);
          }};
}

}  // namespace quorate::tools
