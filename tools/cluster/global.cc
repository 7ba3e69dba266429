// quorate global: manages the prefixes whose keys every node can read locally and linearizably.
#include <chrono>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/common/quantity.h"
#include "src/format/escape.h"
#include "src/format/replies.h"
#include "tools/common/command.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

struct GlobalArguments {
  std::string prefix;
  std::string wait;
};

Json GlobalReplyJson(const GlobalReply& reply) {
  Json prefixes = Json::array();
  for (const std::string& prefix : reply.prefixes) {
    AddBytes(prefixes.emplace_back(), "prefix", prefix);
  }
  return {{"prefixes", std::move(prefixes)},
          {"wait_ms",
           InMilliseconds(reply.prefixes.empty() ? std::nullopt : std::optional(reply.wait))},
          {"index", reply.write.revision},
          {"error", nullptr}};
}

void PrintGlobalReply(const GlobalReply& reply) {
  for (const std::string& prefix : reply.prefixes) {
    std::cout << (prefix.empty() ? "(all keys)" : Escape(prefix)) << '\n';
  }
  std::cout.flush();
  if (reply.prefixes.empty()) {
    std::cerr << "there are no global prefixes\n";
  } else {
    std::cerr << "writes under these prefixes wait " << quorate::FormatDuration(reply.wait) << '\n';
  }
}

ExitCode ChangeGlobalPrefixes(const Settings& settings, const GlobalChange& change) {
  Client client(settings.client_options());
  const auto reply = client.ChangeGlobal(change, {.node = settings.node});
  if (!reply) return Report(settings, Json(), reply.error());
  if (change.remove && reply->write.found == Found::kNo) {
    PrintError("'" + Escape(*change.remove) + "' was not a global prefix");
  }
  settings.json ? PrintJsonReply(settings, GlobalReplyJson(*reply)) : PrintGlobalReply(*reply);
  return kExitOk;
}

Command GlobalCommand(Syntax syntax, std::function<GlobalChange()> change) {
  return {.syntax = syntax,
          .run = [change = std::move(change)](const Settings& settings, Interrupt&) {
            return ChangeGlobalPrefixes(settings, change());
          }};
}

Command AddGlobalAdd(Syntax add) {
  const auto arguments = std::make_shared<GlobalArguments>();
  add.Option("prefix", arguments->prefix, "The key prefix, or '' for all keys")
      .Required()
      .NotInConfig();
  add.Option("--wait", arguments->wait,
             "Set how long writes under all global prefixes wait (at first 250ms)")
      .Duration(kMinGlobalWait, kMaxGlobalWait)
      .NotInConfig();
  add.Footer(
      "A node reads locally only if it has heard from a majority within the wait.\n"
      "`quorate doctor` reports a wait that is too short. To change it, add a prefix again.\n"
      "Examples:\n"
      "  quorate global add flags/\n"
      "  quorate global add flags/ --wait 400ms");
  return GlobalCommand(add, [arguments] {
    GlobalChange change{.add = arguments->prefix};
    if (!arguments->wait.empty()) change.wait = *ParseDuration(arguments->wait);
    return change;
  });
}

Command AddGlobalRemove(Syntax remove) {
  const auto prefix = std::make_shared<std::string>();
  remove.Option("prefix", *prefix, "The prefix, as it was added").Required().NotInConfig();
  remove.Footer("The keys stay.\nExamples:\n  quorate global remove flags/");
  return GlobalCommand(remove, [prefix] { return GlobalChange{.remove = *prefix}; });
}

}  // namespace

std::vector<Command> AddGlobalPrefixes(Syntax app) {
  const Syntax global =
      app.Subcommand("global", "Manage prefixes with local strong reads and slower writes");
  global.Footer(
      "These commands require administrator permission.\n"
      "Examples:\n"
      "  quorate global add flags/\n"
      "  quorate put flags/checkout on\n"
      "  quorate get flags/checkout --read strong-local");
  const Command add = AddGlobalAdd(global.Subcommand("add", "Make a prefix global"));
  const Command remove =
      AddGlobalRemove(global.Subcommand("remove", "Make a prefix ordinary again"));
  const Syntax list = global.Subcommand("list", "List the global prefixes and their wait");
  list.Footer("Examples:\n  quorate global list --json");
  return {add, remove, GlobalCommand(list, [] { return GlobalChange(); }), HelpCommand(global)};
}

}  // namespace quorate::tools
