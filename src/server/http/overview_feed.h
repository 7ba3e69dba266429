// Serves /cluster to all viewers that have the same visibility and user.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "src/gateway/message/message.h"
#include "src/http_api/console/collector.h"

namespace quorate::server {

// Collects and diagnoses on a thread of its own, which starts with the first request. It collects
// only for a request, and all requests within kMaxAge share the result.
class OverviewFeed {
 public:
  static constexpr std::chrono::seconds kMaxAge{1};
  // The connections and histories are released after this long without a request.
  static constexpr std::chrono::seconds kIdleTimeout{30};
  static constexpr std::size_t kMaxWaitingViewers = 64;

  OverviewFeed(const MemberOptions& client_options, http_api::Visibility visibility)
      : collector_(client_options, visibility) {}
  ~OverviewFeed();

  // Calls `respond` with a document that has `seconds` of history, usually on the feed's thread.
  // One document is cached for each value of `seconds`.
  void Serve(std::size_t seconds, HttpReplyCallback respond);
  // True once it has released its connections, so that destroying it takes no time.
  bool IsIdle() const;

 private:
  struct Viewer {
    std::size_t seconds = 0;
    HttpReplyCallback respond;
  };

  void Main();
  // Returns no viewers if the feed is stopping.
  std::vector<Viewer> WaitForViewers();
  HttpReply Document(std::size_t seconds);

  // Only the feed's thread uses these.
  http_api::ClusterCollector collector_;
  const http_api::ClusterData* data_ = nullptr;
  std::chrono::steady_clock::time_point expires_;
  std::map<std::size_t, std::string> documents_;  // by seconds of history

  mutable std::mutex mutex_;  // guards the rest
  std::condition_variable wake_;
  std::vector<Viewer> waiting_;
  bool idle_ = false;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace quorate::server
