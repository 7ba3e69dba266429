// src/http_api/console prepares the /cluster document, which the console in the browser displays.
// Reading order:
//
//   collector.h  this file: fetches the status, history and slow requests of every member
//   overview.h   diagnoses the cluster from them, and writes the document
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/member_client.h"
#include "src/diagnosis/node_report.h"

namespace quorate::http_api {

// How much a viewer may see.
enum class Visibility : std::uint8_t {
  kStatus,  // the members' status, which every client may read
  kAll,
};

struct ClusterData {
  Visibility visibility = Visibility::kStatus;
  std::uint64_t node = 0;  // the node that collected the data
  std::int64_t at_ms = 0;  // Unix time
  // Each member that has ever started, with its "history/600" document, ascending by id.
  std::vector<diagnosis::NodeDocument> members;
  std::vector<Json> requests;  // the records of all "requests" documents, each with its "node"
  Json global;  // the "global" document of `node`, or null if it is hidden or unavailable
};

// Asks all members at once, as this node. Except for Stop(), it is used by one thread at a time.
class ClusterCollector {
 public:
  // The timeout for each step, as in `quorate doctor`.
  static constexpr std::chrono::milliseconds kTimeout{2000};

  // The only endpoint in `options` is this node's client port.
  ClusterCollector(MemberOptions options, Visibility visibility);

  // Blocks until every member has answered or timed out. Only new samples are transferred. The
  // result is valid until the next call.
  const ClusterData& Collect();
  // Closes the connections and frees the histories.
  void Release();
  // Makes Collect() return soon, with incomplete data. Thread-safe.
  void Stop();

 private:
  std::vector<diagnosis::NodeReport> FetchStatuses();
  // Asks `members`, and all others that the client knows and that have no report yet.
  void AddStatuses(std::vector<Member> members, std::vector<diagnosis::NodeReport>& reports);
  // Returns the document `name` of each member that is `wanted`. `wanted` is indexed like
  // ClusterData::members, and so is the result.
  std::vector<Result<Json>> Fetch(const std::string& name, const std::vector<bool>& wanted);
  void FetchHistories(std::int64_t elapsed_seconds);
  void FetchRequests();
  Json FetchGlobalPrefixes();
  std::vector<bool> Responding() const;

  const MemberOptions options_;
  const CallOptions call_{.cancellation = Cancellation::Make()};
  const Visibility visibility_;
  std::atomic<bool> stopped_ = false;
  std::unique_ptr<MemberClient> client_;
  std::chrono::steady_clock::time_point collected_at_;
  ClusterData data_;
};

}  // namespace quorate::http_api
