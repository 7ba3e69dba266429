#include "tools/common/nodes.h"

#include <algorithm>
#include <boost/asio/use_future.hpp>
#include <future>
#include <set>
#include <thread>
#include <utility>

namespace quorate::tools {
namespace {

// Asks all at once: an unreachable node must not hold up the others.
std::vector<NodeReport> Ask(Client& client, const std::vector<Member>& members,
                            const CallOptions& options) {
  std::vector<std::future<Result<NodeStatus>>> replies;
  for (const Member& member : members) {
    replies.push_back(client.AsyncStatus(member.address, options, boost::asio::use_future));
  }
  std::vector<NodeReport> reports;
  for (std::size_t i = 0; i < members.size(); ++i) {
    Result<NodeStatus> status = replies[i].get();
    const std::uint64_t id = status ? status->id : members[i].id;
    reports.push_back({.id = id, .address = members[i].address, .status = std::move(status)});
  }
  return reports;
}

// The default endpoints are a guess at a local cluster of three. Once a node has answered and every
// member is accounted for, the other addresses are not nodes.
void DropUnusedDefaults(std::vector<NodeReport>& reports) {
  bool answered = false;
  for (const NodeReport& report : reports) {
    if (!report.status) continue;
    answered = true;
    for (const PeerStatus& peer : report.status->peers) {
      if (std::ranges::find(reports, peer.id, &NodeReport::id) == reports.end()) return;
    }
  }
  if (!answered) return;
  std::erase_if(reports, [](const NodeReport& report) {
    return report.id == 0 && !report.status &&
           report.status.error().code == ErrorCode::kCannotConnect;
  });
}

}  // namespace

std::vector<NodeReport> AskEverybody(Client& client, const std::vector<std::string>& endpoints,
                                     const CallOptions& options) {
  std::vector<Member> members;
  for (const std::string& endpoint : endpoints) {
    const bool twice = std::ranges::any_of(
        members, [&](const Member& member) { return member.address == endpoint; });
    if (!twice) members.push_back({.address = endpoint});
  }
  std::vector<NodeReport> reports = Ask(client, members, options);
  std::set<std::uint64_t> ids;
  std::set<std::string> addresses;
  for (const NodeReport& report : reports) {
    ids.insert(report.id);
    addresses.insert(report.address);
  }
  std::vector<Member> learned;
  std::vector<Member> known = client.Members();
  for (Member& member : known) {
    if (addresses.contains(member.address)) {
      for (NodeReport& report : reports) {
        if (report.address == member.address && report.id == 0) report.id = member.id;
      }
    } else if (!ids.contains(member.id)) {
      learned.push_back(std::move(member));
    }
  }
  for (NodeReport& report : Ask(client, learned, options)) reports.push_back(std::move(report));
  // Two addresses of one node are one node: the one that works stays.
  std::ranges::stable_sort(reports, {}, [](const NodeReport& report) {
    return std::pair(report.id == 0 ? ~std::uint64_t{0} : report.id, !report.status.has_value());
  });
  const auto same = [](const NodeReport& a, const NodeReport& b) {
    return a.id != 0 && a.id == b.id;
  };
  reports.erase(std::unique(reports.begin(), reports.end(), same), reports.end());
  if (endpoints == Settings().endpoints) DropUnusedDefaults(reports);
  return reports;
}

std::vector<NodeReport> AskBootstrapped(Client& client, const Settings& settings,
                                        const CallOptions& options) {
  std::vector<NodeReport> reports = AskEverybody(client, settings.endpoints, options);
  for (NodeReport& report : reports) {
    if (!report.status || report.status->cluster_id != 0) continue;
    Error error;
    error.code = ErrorCode::kNoLeader;
    error.error_class = ErrorClass::kNotExecuted;
    const std::string& reason = report.status->not_ready_reason;
    error.detail = "node " + std::to_string(report.id) + " is not ready: " +
                   (reason.empty() ? "it does not know its cluster yet" : reason);
    report.status = std::unexpected(std::move(error));
  }
  return reports;
}

std::vector<NodeReport> AskAfterBootstrap(Client& client, const Settings& settings) {
  constexpr std::chrono::milliseconds kPoll{50};
  const auto deadline = std::chrono::steady_clock::now() + settings.deadline();
  for (;;) {
    std::vector<NodeReport> reports = AskBootstrapped(client, settings);
    bool waiting = false;
    bool usable = false;
    for (const NodeReport& report : reports) {
      if (settings.node != 0 && report.id != settings.node) continue;
      usable = usable || report.status.has_value();
      waiting = waiting || (!report.status && report.status.error().code == ErrorCode::kNoLeader);
    }
    if (usable || !waiting || std::chrono::steady_clock::now() >= deadline) return reports;
    std::this_thread::sleep_for(kPoll);
  }
}

}  // namespace quorate::tools
