// quorate verify: checks that all members hold the same state, and locates differences.
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "tools/common/command.h"
#include "tools/common/nodes.h"
#include "tools/common/output.h"
#include "tools/verify/report.h"

namespace quorate::tools {
namespace verify {
namespace {

constexpr std::size_t kMaxDifferences = 10;
// A range check narrows the search about a hundredfold, so a difference takes two or three.
constexpr int kMaxRangeChecks = 32;

// An endpoint that answers is preferred to the address that the member advertises.
Result<Addresses> FindMembers(Client& client, const Settings& settings) {
  const Result<MemberList> list = client.ListMembers();
  if (!list) return std::unexpected(list.error());
  Addresses members;
  for (const MemberInfo& member : list->members) members[member.id] = member.client_address;
  for (const NodeReport& node : AskEverybody(client, settings.endpoints)) {
    const auto member = members.find(node.id);
    if (member == members.end()) continue;
    if (node.status || member->second.empty()) member->second = node.address;
  }
  return members;
}

// Each range is hashed by a new command, so the members keep nothing between the steps.
std::vector<Difference> LocateDifferences(Client& client, const Verification& whole,
                                          std::chrono::microseconds stall_timeout,
                                          StatusLine& status) {
  Addresses members;
  for (const auto& [id, digest] : whole.check.digests) members[id] = whole.members.at(id);
  std::vector<Difference> found;
  std::deque<StateRange> suspects;
  const auto examine = [&](const Digests& digests, const StateRange& range) {
    if (ListEveryEntry(digests)) {
      for (Difference& one : DifferingEntries(digests)) found.push_back(std::move(one));
    } else {
      const std::vector<StateRange> parts = SuspectRanges(digests, range);
      suspects.insert(suspects.begin(), parts.begin(), parts.end());
    }
  };
  examine(whole.check.digests, {});
  for (int checks = 0;
       checks < kMaxRangeChecks && !suspects.empty() && found.size() < kMaxDifferences; ++checks) {
    const StateRange range = std::move(suspects.front());
    suspects.pop_front();
    const Result<Check> check = RunCheck(client, members, range, stall_timeout, status);
    if (!check || !check->errors.empty()) {
      status.Clear();
      PrintError("the search for differing keys ended early: " +
                 (check ? check->errors.begin()->second : check.error().detail));
      break;
    }
    examine(check->digests, range);
  }
  if (found.size() > kMaxDifferences) found.resize(kMaxDifferences);
  return found;
}

Result<Verification> VerifyCluster(const Settings& settings,
                                   std::chrono::microseconds stall_timeout) {
  constexpr int kAttempts = 3;
  Client client(settings.client_options());
  StatusLine status(settings.verbose);
  Result<Addresses> members = FindMembers(client, settings);
  if (!members) return std::unexpected(members.error());
  Verification verification{.members = std::move(*members), .check = {}, .differences = {}};
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    Result<Check> check = RunCheck(client, verification.members, {}, stall_timeout, status);
    if (!check) return std::unexpected(check.error());
    verification.check = std::move(*check);
    if (!verification.check.skipped || !AllEqual(verification.check.digests)) break;
  }
  if (!AllEqual(verification.check.digests)) {
    verification.differences = LocateDifferences(client, verification, stall_timeout, status);
  }
  return verification;
}

ExitCode Run(const Settings& settings, std::chrono::microseconds stall_timeout) {
  const Result<Verification> verification = VerifyCluster(settings, stall_timeout);
  if (!verification) return Report(settings, Json(), verification.error());
  settings.json ? PrintJsonReply(settings, ToJson(*verification), "verify")
                : PrintText(*verification);
  return ExitCodeOf(*verification);
}

}  // namespace
}  // namespace verify

Command AddVerify(Syntax app) {
  const auto wait = std::make_shared<std::string>("10s");
  const Syntax command = app.Subcommand("verify", "Check that all members hold identical data");
  command.Option("--wait", *wait, "How long to wait for a member that makes no progress")
      .Duration(std::chrono::milliseconds(100), kLongest)
      .ShowDefault();
  command.Footer(
      "Every member hashes its keys, TTLs, sessions and users at the same log index, in the "
      "background and at its\n"
      "--verify-rate. If the hashes differ, the command names the member and the first differing "
      "keys, and explains\n"
      "the repair. It requires administrator permission.\n"
      "Exit: 0 identical, 4 members differ, 5 a member gave no result.\n"
      "Examples:\n"
      "  quorate verify\n"
      "  quorate --json verify --wait 1m");
  return {.syntax = command, .run = [wait](const Settings& settings, Interrupt&) {
            return verify::Run(settings, *ParseDuration(*wait));
          }};
}

}  // namespace quorate::tools
