// quorate session: administration of client sessions.
#include <charconv>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/auth/session_list.h"
#include "tools/common/command.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

struct RevokeArguments {
  std::vector<std::string> ids;
  std::string owner;
  bool all = false;
};

std::optional<std::uint64_t> ParseSessionId(const std::string& text) {
  std::uint64_t id = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, id);
  return error == std::errc() && stop == end && id != 0 ? std::optional(id) : std::nullopt;
}

ExitCode RevokeSessions(const Settings& settings, const RevokeArguments& arguments) {
  SessionSelection selection{.owner = arguments.owner, .all = arguments.all};
  for (const std::string& text : arguments.ids) {
    const auto id = ParseSessionId(text);
    if (!id) {
      PrintError("'" + Escape(text) + "' is not a session id: expected a positive number");
      return kExitUsage;
    }
    selection.ids.push_back(*id);
  }
  if (selection.ids.empty() && selection.owner.empty() && !selection.all) {
    PrintError("no session is selected: specify session ids, --owner USER or --all");
    return kExitUsage;
  }
  if (selection.all && (!selection.ids.empty() || !selection.owner.empty())) {
    PrintError("--all revokes the sessions of every user: omit it, or omit the ids and --owner");
    return kExitUsage;
  }
  Client client(settings.client_options());
  const auto reply = client.RevokeSessions(selection, {.node = settings.node});
  if (!reply) return Report(settings, Json(), reply.error());
  if (settings.json) {
    PrintJsonReply(
        settings,
        {{"revoked", reply->revoked}, {"index", reply->write.revision}, {"error", nullptr}});
  } else {
    std::cout << "revoked " << Grouped(reply->revoked)
              << (reply->revoked == 1 ? " session\n" : " sessions\n");
  }
  return kExitOk;
}

}  // namespace

std::vector<Command> AddSession(Syntax app) {
  const auto arguments = std::make_shared<RevokeArguments>();
  const Syntax session = app.Subcommand("session", "Manage client sessions");
  const Command list = AddSessionList(session);
  const Syntax revoke = session.Subcommand("revoke", "Revoke sessions and release their locks");
  revoke.Option("ids", arguments->ids, "Ids of the sessions to revoke").NotInConfig();
  revoke.Option("--owner", arguments->owner, "Revoke every session of this user").NotInConfig();
  revoke.Flag("--all", arguments->all, "Revoke every session in the cluster").NotInConfig();
  const std::string footer =
      "Revoking a session deletes its attached keys, and its client receives SESSION_EXPIRED.\n"
      "It requires administrator permission. `quorate session list` shows the ids.\n"
      "Examples:\n"
      "  quorate session revoke --owner shop\n"
      "  quorate session revoke 1042\n"
      "  quorate session revoke --all";
  session.Footer("Examples:\n  quorate session list\n  quorate session revoke --owner shop");
  revoke.Footer(footer);
  return {list,
          {.syntax = revoke,
           .run = [arguments](const Settings& settings,
                              Interrupt&) { return RevokeSessions(settings, *arguments); }},
          HelpCommand(session)};
}

}  // namespace quorate::tools
