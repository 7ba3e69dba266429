// quorate member: lists the members and changes the membership.
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "client/common/address.h"
#include "client/common/shell_word.h"
#include "tools/cluster/member_join.h"
#include "tools/common/command.h"

namespace quorate::tools {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kSilenceThreshold{1};  // after this, a member counts as down
constexpr std::chrono::milliseconds kLivenessPollInterval{100};
constexpr std::chrono::seconds kMaxElectionWait{10};

struct MemberArguments {
  std::uint64_t id = 0;
  std::string member;  // ID=HOST:PORT
  std::string address;
  bool learner = false;
  bool force = false;
};

class MemberCommands {
 public:
  MemberCommands(const Settings& settings, Interrupt& interrupt, const MemberArguments& arguments)
      : settings_(settings),
        interrupt_(interrupt),
        arguments_(arguments),
        name_("member " + std::to_string(arguments.id)),
        client_(settings.client_options()),
        changer_(settings, client_, arguments.force) {}

  ExitCode List() {
    const auto current = client_.ListMembers({.node = settings_.node});
    if (!current || settings_.json) return ReportMemberChange(settings_, current, {});
    PrintTable(*current);
    return kExitOk;
  }

  ExitCode Add() {
    const Members parsed = *ParseMembers(arguments_.member);
    const std::uint64_t id = parsed.begin()->first;
    const NewMember new_member{id, parsed.begin()->second.ToString(), arguments_.learner};
    auto current = FetchMembers();
    if (!current) return ReportMemberChange(settings_, current, {});
    const MemberInfo* member = FindMember(*current, id);
    const bool votes = member != nullptr && member->next_role == MemberRole::kVoter;
    if (member == nullptr || member->address == new_member.address) {
      changer_.PrintQuorumChange("add member " + std::to_string(id), *current,
                                 CountVoters(*current) + (votes || new_member.learner ? 0 : 1));
    }
    current = changer_.Apply(MemberChange::Add(id, new_member.address));
    if (!current) return ReportMemberChange(settings_, current, {});
    return WaitForJoin(settings_, interrupt_, client_, changer_, new_member, *current);
  }

  ExitCode Promote() {
    return Change("promote " + name_ + " to voter", MemberChange::Promote(arguments_.id),
                  MemberRole::kVoter, name_ + " is a voter");
  }
  ExitCode Demote() {
    return Change("demote " + name_ + " to learner", MemberChange::Demote(arguments_.id),
                  MemberRole::kLearner, name_ + " is a learner");
  }
  ExitCode Remove() {
    const auto current = FetchMembers();
    if (current && FindMember(*current, arguments_.id) == nullptr) {
      return ReportMemberChange(settings_, current,
                                "there is no " + name_ +
                                    " (it may already be removed). The members are " +
                                    FormatMemberIds(*current));
    }
    return Change("remove " + name_ + " permanently", MemberChange::Remove(arguments_.id),
                  MemberRole::kNone,
                  name_ + " is removed: its node will exit, and you can delete its data directory");
  }
  ExitCode Move() {
    return Change(
        "move " + name_ + " to " + arguments_.address,
        MemberChange::Move(arguments_.id, arguments_.address), std::nullopt,
        "the other members now connect to " + name_ +
            " at the new address. If that does not lead to it yet, restart it with --peer-addr " +
            ShellWord(arguments_.address) + ", or point its name, proxy or NAT rule at it");
  }

  // A voter is demoted first, so that its id counts in no quorum while its data directory changes.
  ExitCode Replace() {
    Result<MemberList> current = FetchMembers();
    if (!current) return ReportMemberChange(settings_, current, {});
    const MemberInfo* member = FindMember(*current, arguments_.id);
    if (member == nullptr) return NoSuchMember(*current);
    const NewMember new_member{member->id, member->address, arguments_.learner};
    const std::string lost_directory = member->directory;
    const bool votes = member->next_role == MemberRole::kVoter;
    const bool alive = IsAlive(*current);
    if (votes && alive && !arguments_.force) {
      PrintError(
          name_ +
          " is still responding, so its data is not lost: stop its node first, or add --force");
      return kExitRefused;
    }
    interrupt_.SetHandler([] {});
    if (votes) {
      changer_.PrintQuorumChange("demote " + name_ + " until its data is restored", *current,
                                 CountVoters(*current) - 1);
      current =
          changer_.ApplyWithRetry(MemberChange::Demote(new_member.id), interrupt_, IsUnanswered);
      if (!current) return ReportMemberChange(settings_, current, {});
    }
    if ((votes || !alive) && !lost_directory.empty()) {
      current =
          changer_.ApplyWithRetry(MemberChange::Renew(new_member.id, lost_directory), interrupt_);
      if (!current) return ReportMemberChange(settings_, current, {});
    }
    changer_.PrintQuorumChange("rejoin " + name_ + " with an empty data directory", *current,
                               CountVoters(*current) + (new_member.learner ? 0 : 1));
    return WaitForJoin(settings_, interrupt_, client_, changer_, new_member, *current);
  }

 private:
  Result<MemberList> FetchMembers() { return client_.ListMembers(); }

  // Whether the leader receives a message from the member after this call starts. An earlier
  // message proves nothing, because the member may have stopped since.
  bool IsAlive(MemberList current) {
    const auto start = Clock::now();
    auto observed_from = start;
    for (Clock::duration observed_for{0};;) {
      const MemberInfo* member = FindMember(current, arguments_.id);
      if (member == nullptr || current.node == member->id) return member != nullptr;
      // Only a leader tracks the other members, and there may be no leader for a moment.
      const bool known = current.node == current.leader || Clock::now() - start > kMaxElectionWait;
      if (known && (!member->heard || *member->heard > kSilenceThreshold)) return false;
      if (known && *member->heard < observed_for) return true;
      std::this_thread::sleep_for(kLivenessPollInterval);
      const auto polled_at = Clock::now();
      Result<MemberList> next = FetchMembers();
      if (!next) continue;
      // A new leader treats its election as the last contact with every member. Its term may have
      // been reported earlier, by a voter or by the candidate, so a change of leader also restarts
      // the observation.
      if (next->term != current.term || next->leader != current.leader)
        observed_from = Clock::now();
      observed_for = polled_at - observed_from;
      current = *std::move(next);
    }
  }

  ExitCode NoSuchMember(const MemberList& current) const {
    PrintError("there is no " + name_ + ". The members are " + FormatMemberIds(current));
    return kExitNotFound;
  }

  // `role` is the member's role after the change, or nullopt if the role stays the same.
  ExitCode Change(const std::string& description, const MemberChange& change,
                  std::optional<MemberRole> role, const std::string& done) {
    const auto current = FetchMembers();
    if (!current) return ReportMemberChange(settings_, current, {});
    const MemberInfo* member = FindMember(*current, arguments_.id);
    if (member == nullptr) return NoSuchMember(*current);
    const MemberRole new_role = role.value_or(member->next_role);
    const std::size_t others =
        CountVoters(*current) - (member->next_role == MemberRole::kVoter ? 1 : 0);
    changer_.PrintQuorumChange(description, *current,
                               others + (new_role == MemberRole::kVoter ? 1 : 0));
    return ReportMemberChange(settings_, changer_.Apply(change), done);
  }

  const Settings& settings_;
  Interrupt& interrupt_;
  const MemberArguments& arguments_;
  const std::string name_;
  Client client_;
  const MemberChanger changer_;
};

using Arguments = std::shared_ptr<MemberArguments>;

Command MakeMemberCommand(Syntax syntax, const Arguments& arguments,
                          ExitCode (MemberCommands::*run)()) {
  return {.syntax = syntax,
          .run = [arguments, run](const Settings& settings, Interrupt& interrupt) {
            return (MemberCommands(settings, interrupt, *arguments).*run)();
          }};
}

void AddId(Syntax syntax, MemberArguments& arguments) {
  syntax.Option("id", arguments.id, "Member id").Required().Positive().NotInConfig();
}

void AddForce(Syntax syntax, MemberArguments& arguments, const std::string& description) {
  syntax.Flag("--force", arguments.force, description).NotInConfig();
}

constexpr const char* kForceHelp =
    "Proceed even if the new configuration has no reachable quorum. The cluster then has no leader "
    "and rejects writes until enough voters return";
constexpr const char* kExitCodesAndExamplesHeading =
    "Exit codes: 0 done or already done, 2 invalid change, 3 no such member, 5 rejected and not\n"
    "applied, 8 outcome unknown (safe to repeat).\n"
    "Examples:\n";

Command AddList(Syntax member, const Arguments& arguments) {
  Syntax list = member.Subcommand("list", "List the members with their roles and replication lag");
  list.Footer(
      "Examples:\n"
      "  quorate member list\n"
      "  quorate member list --json | jq '.members[] | select(.role == \"learner\")'");
  return MakeMemberCommand(list, arguments, &MemberCommands::List);
}

Command AddAdd(Syntax member, const Arguments& arguments) {
  Syntax add =
      member.Subcommand("add", "Add a member and promote it to voter once it has caught up");
  add.Option("member", arguments->member, "Unused member id and the new node's peer address")
      .Transform(
          [](const std::string& text) -> Parsed<std::string> {
            const auto members = ParseMembers(text);
            if (!members) return std::unexpected(members.error());
            if (members->size() == 1) return FormatMembers(*members);
            return std::unexpected(std::string("add one member at a time"));
          },
          "ID=HOST:PORT")
      .Required()
      .NotInConfig();
  add.Flag("--learner", arguments->learner,
           "Keep the member as a learner, which replicates all data and serves reads but does not "
           "vote")
      .NotInConfig();
  AddForce(add, *arguments, kForceHelp);
  add.Footer(
      "Start the new node before or after this command, with --join and an empty data directory.\n"
      "This command prints the quorated command line. The member does not count towards the "
      "quorum\n"
      "until it has caught up. After Ctrl-C it remains a learner. Repeat the command to resume.\n" +
      std::string(kExitCodesAndExamplesHeading) +
      "  quorate member add 4=10.0.0.4:7101\n"
      "  quorate member add 5=10.0.0.5:7101 --learner");
  return MakeMemberCommand(add, arguments, &MemberCommands::Add);
}

Command AddChange(Syntax member, const Arguments& arguments, const char* name,
                  const char* description, const std::string& notes,
                  ExitCode (MemberCommands::*run)()) {
  Syntax change = member.Subcommand(name, description);
  AddId(change, *arguments);
  AddForce(change, *arguments, kForceHelp);
  change.Footer(notes + kExitCodesAndExamplesHeading + "  quorate member " + name + " 4");
  return MakeMemberCommand(change, arguments, run);
}

Command AddReplace(Syntax member, const Arguments& arguments) {
  Syntax replace =
      member.Subcommand("replace", "Replace a member that has lost its disk or data directory");
  AddId(replace, *arguments);
  replace.Flag("--learner", arguments->learner, "Rejoin the member as a learner instead of a voter")
      .NotInConfig();
  AddForce(replace, *arguments,
           "Proceed even if the member is still responding, or too few other voters are reachable");
  replace.Footer(
      "The old data directory can never rejoin the cluster. Start the node before or after this "
      "command,\n"
      "with --join and an empty data directory. This command prints the quorated command line, "
      "waits for\n"
      "the member to catch up, and promotes it. After Ctrl-C it remains a learner. Repeat the "
      "command\n"
      "to resume.\n" +
      std::string(kExitCodesAndExamplesHeading) + "  quorate member replace 3");
  return MakeMemberCommand(replace, arguments, &MemberCommands::Replace);
}

Command AddMove(Syntax member, const Arguments& arguments) {
  Syntax move = member.Subcommand("move", "Change a member's peer address");
  AddId(move, *arguments);
  move.Option("address", arguments->address, "New address at which the other members reach it")
      .Transform(
          [](const std::string& text) {
            return ParseHostPort(text).transform(&HostPort::ToString);
          },
          "HOST:PORT")
      .Required()
      .NotInConfig();
  AddForce(move, *arguments, "Proceed even if the other reachable voters are not a majority");
  move.Footer("To undo a move, move the member back to its old address.\n" +
              std::string(kExitCodesAndExamplesHeading) + "  quorate member move 3 10.0.1.3:7101");
  return MakeMemberCommand(move, arguments, &MemberCommands::Move);
}

}  // namespace

std::vector<Command> AddMember(Syntax app) {
  const auto arguments = std::make_shared<MemberArguments>();
  Syntax member = app.Subcommand("member", "Manage cluster membership");
  member.Footer(
      "Each membership change first prints its effect on the quorum.\n"
      "Examples:\n"
      "  quorate member list\n"
      "  quorate member add 4=10.0.0.4:7101\n"
      "  quorate member replace 3");
  return {
      AddList(member, arguments),
      AddAdd(member, arguments),
      AddChange(member, arguments, "promote", "Promote a learner to voter",
                "The learner must have caught up with the leader.\n", &MemberCommands::Promote),
      AddChange(member, arguments, "demote", "Demote a voter to learner",
                "A learner replicates all data and serves reads but does not vote.\n",
                &MemberCommands::Demote),
      AddChange(member, arguments, "remove", "Remove a member from the cluster",
                "The removed node exits. Its id can be added again with an empty data directory.\n",
                &MemberCommands::Remove),
      AddReplace(member, arguments),
      AddMove(member, arguments),
      {.syntax = member, .run = [member](const Settings&, Interrupt&) {
         std::fputs(member.Help().c_str(), stderr);
         return kExitUsage;
       }}};
}

}  // namespace quorate::tools
