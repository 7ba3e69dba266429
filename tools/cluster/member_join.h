// Follows a new member from the moment it is added: it starts, catches up as a learner, and is
// promoted to a voter. Everything here runs on the command's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "tools/cluster/member_change.h"
#include "tools/common/interrupt.h"

namespace quorate::tools {

// Estimates a learner's replication rate and remaining time from the leader's periodic reports.
class CatchUpProgress {
 public:
  using Time = std::chrono::steady_clock::time_point;

  void AddSample(Time now, const MemberInfo& member);
  // "12,345 entries behind, replicating 5,000/s, 3 s left"
  std::string Describe() const;

 private:
  struct Sample {
    Time at;
    std::uint64_t match = 0;
    std::uint64_t lag = 0;
  };
  std::deque<Sample> samples_;  // from the last few seconds, oldest first
};

struct NewMember {
  std::uint64_t id = 0;
  std::string address;
  bool learner = false;  // stays a learner instead of being promoted

  // The command that resumes the join: "quorate member add 4=10.0.0.4:7101"
  std::string AddCommandLine() const;
};

// Waits until a member that has been added has caught up, and promotes it unless it is to stay a
// learner. Ctrl-C leaves it a learner.
ExitCode WaitForJoin(const Settings& settings, Interrupt& interrupt, Client& client,
                     const MemberChanger& changer, const NewMember& new_member, MemberList current);

// Prints the result of a change and returns the exit code. On success it prints the member list
// with --json, and `text` otherwise.
ExitCode ReportMemberChange(const Settings& settings, const Result<MemberList>& result,
                            const std::string& text);

}  // namespace quorate::tools
