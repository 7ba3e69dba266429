#include "src/http_api/console/collector.h"

#include <algorithm>
#include <boost/asio/use_future.hpp>
#include <future>
#include <iterator>
#include <utility>

#include "client/types/errors.h"

namespace quorate::http_api {
namespace {

using diagnosis::NodeDocument;
using diagnosis::NodeReport;

constexpr std::ptrdiff_t kHistorySeconds = 600;
constexpr std::int64_t kOverlapSeconds = 5;

MemberOptions CollectorOptions(MemberOptions options) {
  options.name = "console";
  options.member_address = nullptr;  // the console also diagnoses the client ports
  options.timeout = ClusterCollector::kTimeout;
  options.dial_timeout = ClusterCollector::kTimeout;
  return options;
}

std::unexpected<Error> CollectorError(std::string detail) {
  return std::unexpected(
      internal::MakeError(ErrorCode::kCannotConnect, ErrorClass::kNotExecuted, std::move(detail)));
}

Result<Json> ParseMemberDocument(const Result<std::string>& text) {
  if (!text) return std::unexpected(text.error());
  Json document = Json::parse(*text, nullptr, /*allow_exceptions=*/false);
  if (!document.is_object()) return CollectorError("the response is not a JSON object");
  return Result<Json>(std::in_place, std::move(document));
}

bool HasReport(const std::vector<NodeReport>& reports, std::uint64_t id) {
  return std::ranges::find(reports, id, &NodeReport::id) != reports.end();
}

// A member that has been down since all responding nodes started has no known client address. The
// rules find members that never started without a report.
void AddMembersWithoutAddress(const NodeStatus& own, std::vector<NodeReport>& reports) {
  for (const PeerStatus& peer : own.peers) {
    const auto names_peer = [&peer](const NodeReport& report) {
      if (!report.status) return true;
      const std::vector<PeerStatus>& peers = report.status->peers;
      return std::ranges::find(peers, peer.id, &PeerStatus::id) != peers.end();
    };
    if (!peer.met || peer.connected || HasReport(reports, peer.id)) continue;
    if (!std::ranges::all_of(reports, names_peer)) continue;
    reports.push_back({.id = peer.id,
                       .address = peer.address,
                       .status = CollectorError("no responding member has been in contact with "
                                                "this peer address since its own start")});
  }
}

// True if every member answered, and all of them name the same members.
bool IsMembershipSettled(const std::vector<NodeDocument>& members) {
  const auto is_listed = [&](const PeerStatus& peer) {
    return std::ranges::any_of(members,
                               [&](const NodeDocument& one) { return one.report.id == peer.id; });
  };
  return std::ranges::all_of(members, [&](const NodeDocument& member) {
    const Result<NodeStatus>& status = member.report.status;
    return status && status->peers.size() + 1 == members.size() &&
           std::ranges::all_of(status->peers, is_listed);
  });
}

// Puts the samples of `older` before those of `newer`. Returns false if the two do not overlap, as
// after a restart.
bool PrependSamples(Json& older, Json& newer) {
  Json& known = older["seconds"];
  Json& fresh = newer["seconds"];
  if (!known.is_array() || !fresh.is_array() || fresh.empty()) return false;
  auto& samples = known.get_ref<Json::array_t&>();
  const auto overlap = std::find(samples.rbegin(), samples.rend(), fresh.front());
  if (overlap == samples.rend()) return false;
  samples.erase(std::prev(overlap.base()), samples.end());
  std::move(fresh.begin(), fresh.end(), std::back_inserter(samples));
  if (std::ssize(samples) > kHistorySeconds) {
    samples.erase(samples.begin(), samples.end() - kHistorySeconds);
  }
  fresh = std::move(known);
  return true;
}

}  // namespace

ClusterCollector::ClusterCollector(MemberOptions options, Visibility visibility)
    : options_(CollectorOptions(std::move(options))), visibility_(visibility) {}

const ClusterData& ClusterCollector::Collect() {
  if (client_ == nullptr) client_ = std::make_unique<MemberClient>(options_);
  std::vector<NodeDocument> members;
  for (NodeReport& report : FetchStatuses()) {
    const auto known = std::ranges::find(data_.members, report.id,
                                         [](const NodeDocument& one) { return one.report.id; });
    members.push_back({.report = std::move(report), .document = nullptr, .error = {}});
    if (known != data_.members.end()) members.back().document.swap(known->document);
  }
  data_.members = std::move(members);
  const auto now = std::chrono::steady_clock::now();
  const auto elapsed = now - std::exchange(collected_at_, now);
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  data_.at_ms = std::chrono::duration_cast<std::chrono::milliseconds>(wall).count();
  data_.visibility = visibility_;
  if (data_.visibility == Visibility::kAll) {
    FetchHistories(std::chrono::ceil<std::chrono::seconds>(elapsed).count());
    FetchRequests();
  }
  data_.global = data_.visibility == Visibility::kAll ? FetchGlobalPrefixes() : Json();
  if (data_.visibility == Visibility::kStatus) {
    for (NodeDocument& member : data_.members) member.document = nullptr;
  }
  // A new client learns the current addresses, and dials without a backoff.
  if (!IsMembershipSettled(data_.members)) client_.reset();
  return data_;
}

void ClusterCollector::Release() {
  client_.reset();
  data_.members = {};
  data_.requests = {};
  data_.global = nullptr;
}

void ClusterCollector::Stop() {
  stopped_ = true;
  call_.cancellation.Cancel();
}

// Each handshake tells the client about more members. After a restart, this node may know fewer
// addresses than the others, so there is a second round.
std::vector<NodeReport> ClusterCollector::FetchStatuses() {
  const std::string& endpoint = options_.endpoints.front();
  const Result<NodeStatus> own = client_->Status(endpoint, call_);
  if (own) data_.node = own->id;
  if (!own) return {{.id = data_.node, .address = endpoint, .status = own}};
  std::vector<NodeReport> reports;
  AddStatuses({{.id = own->id, .address = endpoint}}, reports);
  AddStatuses({}, reports);
  AddMembersWithoutAddress(*own, reports);
  std::ranges::sort(reports, {}, &NodeReport::id);
  return reports;
}

void ClusterCollector::AddStatuses(std::vector<Member> members, std::vector<NodeReport>& reports) {
  if (stopped_) return;
  for (Member& member : client_->Members()) {
    const bool listed = HasReport(reports, member.id) ||
                        std::ranges::find(members, member.id, &Member::id) != members.end();
    if (member.id != 0 && !listed) members.push_back(std::move(member));
  }
  std::vector<std::future<Result<NodeStatus>>> replies;
  replies.reserve(members.size());
  for (const Member& member : members) {
    replies.push_back(client_->AsyncStatus(member.address, call_, boost::asio::use_future));
  }
  for (std::size_t i = 0; i < members.size(); ++i) {
    Result<NodeStatus> status = replies[i].get();
    if (status && status->id != members[i].id) {
      status = CollectorError("its client address leads to node " + std::to_string(status->id));
    }
    reports.push_back(
        {.id = members[i].id, .address = members[i].address, .status = std::move(status)});
  }
}

std::vector<Result<Json>> ClusterCollector::Fetch(const std::string& name,
                                                  const std::vector<bool>& wanted) {
  std::vector<std::future<Result<std::string>>> replies(wanted.size());
  for (std::size_t i = 0; i < wanted.size() && !stopped_; ++i) {
    if (!wanted[i]) continue;
    replies[i] = client_->AsyncReadDiagnostics(data_.members[i].report.address, name, call_,
                                               boost::asio::use_future);
  }
  std::vector<Result<Json>> documents;
  documents.reserve(replies.size());
  for (auto& reply : replies) {
    documents.push_back(ParseMemberDocument(
        reply.valid() ? reply.get() : CollectorError("the node did not return its status")));
    // One member's denial shows that the viewer's permission has been revoked.
    const Result<Json>& document = documents.back();
    if (!document && document.error().code == ErrorCode::kDenied) {
      data_.visibility = Visibility::kStatus;
    }
  }
  return documents;
}

std::vector<bool> ClusterCollector::Responding() const {
  std::vector<bool> responding;
  responding.reserve(data_.members.size());
  for (const NodeDocument& member : data_.members) {
    responding.push_back(member.report.status && member.error.empty());
  }
  return responding;
}

// Fetches the new samples of the known histories, and then all other histories in full.
void ClusterCollector::FetchHistories(std::int64_t elapsed_seconds) {
  std::vector<NodeDocument>& members = data_.members;
  const auto store = [](NodeDocument& member, Result<Json>& history, bool partial) {
    Json older = std::exchange(member.document, nullptr);
    if (!history) {
      member.error = history.error().detail;
      return;
    }
    if (!partial || PrependSamples(older, *history)) member.document = std::move(*history);
  };
  for (const bool partial : {true, false}) {
    std::vector<bool> wanted = Responding();
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (!wanted[i]) members[i].document = nullptr;
      wanted[i] = wanted[i] && members[i].document.is_object() == partial;
    }
    const std::int64_t seconds = partial ? elapsed_seconds + kOverlapSeconds : kHistorySeconds;
    auto histories = Fetch("history/" + std::to_string(seconds), wanted);
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (wanted[i]) store(members[i], histories[i], partial);
    }
  }
}

void ClusterCollector::FetchRequests() {
  data_.requests.clear();
  auto documents = Fetch("requests", Responding());
  for (std::size_t i = 0; i < documents.size(); ++i) {
    if (!documents[i]) continue;
    const std::uint64_t node = data_.members[i].report.id;
    for (Json& record : (*documents[i])["requests"]) {
      record["node"] = node;
      data_.requests.push_back(std::move(record));
    }
  }
}

// Only this node is asked, because another member may be too old to have the document.
Json ClusterCollector::FetchGlobalPrefixes() {
  std::vector<bool> wanted = Responding();
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (data_.members[i].report.id != data_.node) wanted[i] = false;
  }
  for (Result<Json>& document : Fetch("global", wanted)) {
    if (document) return std::move(*document);
  }
  return nullptr;
}

}  // namespace quorate::http_api
