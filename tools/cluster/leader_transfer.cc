// quorate leader move: transfers leadership to another voter.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <iostream>
#include <memory>

#include "tools/common/command.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

// Warns if the new leader will pass leadership on. The transfer has succeeded, so a leader that
// does not return its status is not an error.
void WarnOfHigherPriority(Client& client, std::uint64_t leader) {
  constexpr std::chrono::seconds kStatusTimeout{2};
  const std::vector<Member> members = client.Members();
  const auto member = std::ranges::find(members, leader, &Member::id);
  if (member == members.end()) return;
  const auto status = client.Status(member->address, {.timeout = kStatusTimeout});
  if (!status) return;
  std::uint64_t preferred = leader;
  std::uint32_t highest = status->leader_priority;
  for (const PeerStatus& peer : status->peers) {
    if (peer.member != "voter" || peer.leader_priority <= highest) continue;
    preferred = peer.id;
    highest = peer.leader_priority;
  }
  if (preferred == leader) return;
  PrintError("warning: member " + std::to_string(preferred) +
             " has a higher --leader-priority, so leadership will return to it once it has been "
             "healthy for ten seconds. To prevent that, stop it, or lower its priority and send it "
             "SIGHUP");
}

ExitCode TransferLeadership(const Settings& settings, std::uint64_t target) {
  Client client(settings.client_options());
  const auto result = client.MoveLeader(target, {.node = settings.node});
  if (!result) return Report(settings, Json(), result.error());
  if (settings.json) {
    Json json;
    json["leader"] = result->leader;
    json["term"] = result->term;
    json["error"] = nullptr;
    PrintJsonReply(settings, json);
  } else {
    std::println(std::cout, "member {} is the leader in term {}", result->leader, result->term);
  }
  WarnOfHigherPriority(client, result->leader);
  return kExitOk;
}

}  // namespace

std::vector<Command> AddLeader(Syntax app) {
  const auto target = std::make_shared<std::uint64_t>(0);
  Syntax leader = app.Subcommand("leader", "Transfer leadership");
  leader.Footer(
      "Examples:\n"
      "  quorate leader move\n"
      "  quorate leader move 3");
  Syntax move = leader.Subcommand("move", "Transfer leadership to another voter");
  move.Option("id", *target, "Id of the new leader (default: the healthiest voter)").NotInConfig();
  move.Footer(
      "Use this before maintenance on the leader's machine. A leader transfer does not wait for "
      "an\n"
      "election timeout, so concurrent writes are delayed only briefly.\n"
      "If another voter has a higher --leader-priority, leadership returns to it after ten "
      "seconds.\n"
      "Exit codes: 0 transferred, 5 rejected, 8 outcome unknown (check quorate status).\n"
      "Examples:\n"
      "  quorate leader move\n"
      "  quorate leader move 3");
  return {{.syntax = move,
           .run = [target](const Settings& settings,
                           Interrupt&) { return TransferLeadership(settings, *target); }},
          {.syntax = leader, .run = [leader](const Settings&, Interrupt&) {
             std::fputs(leader.Help().c_str(), stderr);
             return kExitUsage;
           }}};
}

}  // namespace quorate::tools
