#include "tools/cluster/member_join.h"

#include <algorithm>
#include <cmath>
#include <thread>
#include <utility>

#include "client/common/shell_word.h"
#include "src/format/escape.h"
#include "src/format/member_move.h"
#include "tools/cluster/member_links.h"
#include "tools/common/status_line.h"

namespace quorate::tools {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr std::chrono::seconds kRateWindow{5};
constexpr milliseconds kInterruptPollInterval{20};
constexpr milliseconds kJoinPollInterval{250};

std::string StartCommand(const MemberList& list, const NewMember& new_member) {
  std::string others;
  for (const MemberInfo& member : list.members) {
    if (member.id != new_member.id) others += (others.empty() ? "" : ",") + member.address;
  }
  return "quorated --id " + std::to_string(new_member.id) + " --join " + ShellWord(others) +
         " --data-dir DIR --peer-addr " + ShellWord(new_member.address) +
         " --client-addr HOST:PORT";
}

// Polls the member list, shows the new member's progress, and promotes it once it has caught up.
class JoinMonitor {
 public:
  JoinMonitor(const Settings& settings, Interrupt& interrupt, Client& client,
              const MemberChanger& changer, const NewMember& new_member)
      : settings_(settings),
        interrupt_(interrupt),
        client_(client),
        changer_(changer),
        new_member_(new_member),
        name_("member " + std::to_string(new_member.id)),
        line_(settings.verbose) {}

  ExitCode Run(MemberList current) {
    for (;;) {
      const MemberInfo* member = FindMember(current, new_member_.id);
      if (member == nullptr) return ReportRemoved(current);
      if (const auto end = Step(current, *member)) return *end;
      if (!WaitForNextPoll()) return ReportInterrupted(*member);
      Refresh(current);
    }
  }

 private:
  // Returns the exit code once the join has succeeded or failed.
  std::optional<ExitCode> Step(const MemberList& current, const MemberInfo& member) {
    if (member.role == MemberRole::kVoter) return ReportJoined(current, "is a voter");
    if (member.directory.empty()) {
      PrintStartHint(current, member);
      PrintFailure(current);
    }
    if (member.keeps_up) {
      if (new_member_.learner) return ReportJoined(current, "has caught up and remains a learner");
      const auto promoted = changer_.Apply(MemberChange::Promote(new_member_.id));
      if (promoted) return ReportJoined(*promoted, "is a voter");
      if (!IsTransient(promoted.error())) return ReportMemberChange(settings_, promoted, {});
    }
    catch_up_.AddSample(Clock::now(), member);
    if (line_.Due()) line_.Show(name_ + ": " + DescribeState(member));
    return std::nullopt;
  }

  void PrintStartHint(MemberList current, const MemberInfo& joining) {
    if (std::exchange(hint_printed_, true)) return;
    const auto corrections = FetchAddressCorrections(client_, current, joining);
    for (MemberInfo& member : current.members) {
      if (!corrections.contains(member.id)) continue;
      const std::string recorded = std::exchange(member.address, corrections.at(member.id));
      PrintError("member " + std::to_string(member.id) + " is recorded at " + Escape(recorded) +
                 ", where " + name_ + " may not reach it. To correct that, run: " +
                 MemberMoveCommand(member.id, member.address, CountVoters(current)) +
                 settings_.ConnectionWords());
    }
    const std::string advice =
        ". If it is not running yet, start it with an empty data directory DIR, and add TLS flags "
        "or --insecure as on the other nodes (behind a proxy or NAT, --peer-addr is the local "
        "address):\n  ";
    PrintMessage(settings_, "waiting for " + name_ + advice + StartCommand(current, new_member_));
  }

  // The command keeps waiting, because the node can be restarted with other settings.
  void PrintFailure(const MemberList& current) {
    const MemberInfo* leader = FindMember(current, current.leader);
    if (leader == nullptr || leader->client_address.empty()) return;
    const std::string failure =
        Escape(FetchJoinFailure(client_, leader->client_address, new_member_.id));
    if (std::exchange(failure_, failure) == failure || failure.empty()) return;
    line_.Clear();
    PrintError(
        name_ + " at " + new_member_.address + " cannot join: " + failure +
        ". Correct that while this command waits, or press Ctrl-C and run: " + CancelCommand());
  }

  std::string CancelCommand() const {
    return "quorate member remove " + std::to_string(new_member_.id) + settings_.ConnectionWords();
  }

  std::string DescribeState(const MemberInfo& member) {
    if (member.directory.empty()) return failure_.empty() ? "not reached yet" : failure_;
    if (member.state == "snapshot" && !member.client_address.empty()) {
      const auto status = client_.Status(member.client_address, {.timeout = kJoinStatusTimeout});
      if (status && status->snapshot) return Describe(*status->snapshot);
    }
    return member.state == "snapshot" ? "waiting for a snapshot" : catch_up_.Describe();
  }

  // Returns false after Ctrl-C.
  bool WaitForNextPoll() const {
    for (const auto end = Clock::now() + kJoinPollInterval;
         Clock::now() < end && !interrupt_.raised();) {
      std::this_thread::sleep_for(kInterruptPollInterval);
    }
    return !interrupt_.raised();
  }

  // Keeps the old list if no leader answers, because an election ends soon.
  void Refresh(MemberList& current) {
    Result<MemberList> next = client_.ListMembers();
    if (next && next->node == next->leader) {
      current = *std::move(next);
    } else if (line_.Due()) {
      line_.Show(name_ + ": " + (next ? "no leader is known" : next.error().detail));
    }
  }

  ExitCode ReportJoined(const MemberList& current, const std::string& what) {
    line_.Clear();
    return ReportMemberChange(settings_, current,
                              name_ + " " + what + ": " + DescribeQuorum(CountVoters(current)));
  }

  ExitCode ReportRemoved(const MemberList& current) {
    line_.Clear();
    PrintError(name_ + " was removed while joining. The members are " + FormatMemberIds(current));
    return kExitOther;
  }

  ExitCode ReportInterrupted(const MemberInfo& member) {
    line_.Clear();
    const std::string unreached =
        failure_.empty() ? "and has not been reached yet" : "and cannot join: " + failure_;
    PrintError("interrupted: " + name_ + " remains a learner " +
               (member.directory.empty() ? unreached : "and continues to catch up") +
               ". To resume: " + new_member_.AddCommandLine() + settings_.ConnectionWords() +
               ". To cancel: " + CancelCommand());
    return kExitInterrupted;
  }

  const Settings& settings_;
  const Interrupt& interrupt_;
  Client& client_;
  const MemberChanger& changer_;
  const NewMember& new_member_;
  const std::string name_;
  StatusLine line_;
  CatchUpProgress catch_up_;
  bool hint_printed_ = false;
  std::string failure_;  // why the leader's handshakes with the member fail
};

}  // namespace

void CatchUpProgress::AddSample(Time now, const MemberInfo& member) {
  samples_.push_back({now, member.match, member.lag});
  while (now - samples_.front().at > kRateWindow) samples_.pop_front();
}

std::string CatchUpProgress::Describe() const {
  if (samples_.empty()) return {};
  const Sample& first = samples_.front();
  const Sample& last = samples_.back();
  if (last.lag == 0) return "caught up";
  std::string text = Grouped(last.lag) + (last.lag == 1 ? " entry behind" : " entries behind");
  const double seconds = std::chrono::duration<double>(last.at - first.at).count();
  if (seconds == 0 || last.match < first.match) return text;
  const double rate = static_cast<double>(last.match - first.match) / seconds;
  text += ", replicating " + Grouped(static_cast<std::uint64_t>(rate)) + "/s";
  // The log keeps growing, so the estimate uses the rate at which the lag shrinks.
  if (last.lag >= first.lag) return text + ", lag is not decreasing";
  const double lag_decrease_rate = static_cast<double>(first.lag - last.lag) / seconds;
  const auto left =
      static_cast<std::uint64_t>(std::ceil(static_cast<double>(last.lag) / lag_decrease_rate));
  return text + ", " + Grouped(left) + " s left";
}

std::string NewMember::AddCommandLine() const {
  return "quorate member add " + ShellWord(std::to_string(id) + "=" + address) +
         (learner ? " --learner" : "");
}

ExitCode WaitForJoin(const Settings& settings, Interrupt& interrupt, Client& client,
                     const MemberChanger& changer, const NewMember& new_member,
                     MemberList current) {
  interrupt.SetHandler([] {});  // Ctrl-C lets the current request finish
  return JoinMonitor(settings, interrupt, client, changer, new_member).Run(std::move(current));
}

ExitCode ReportMemberChange(const Settings& settings, const Result<MemberList>& result,
                            const std::string& text) {
  if (!result) return Report(settings, Json(), result.error());
  if (settings.json) {
    PrintJsonReply(settings, AsJson(*result), "change_members");
  } else {
    PrintMessage(settings, text);
  }
  return kExitOk;
}

}  // namespace quorate::tools
