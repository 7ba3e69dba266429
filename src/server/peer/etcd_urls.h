// The URLs at which the members serve the etcd API. Each member sends its own in the peer
// handshake. They are kept in the file ETCD_URLS, so that a restarted node also names members that
// are down.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"

namespace quorate::server {

class EtcdUrls {
 public:
  static constexpr const char* kFileName = "ETCD_URLS";

  // `saved` is the text of an earlier TakeUnsaved(). Malformed lines are ignored.
  explicit EtcdUrls(const std::string& saved = {});

  // An empty or malformed `url` removes the member's URL.
  void Set(raft::NodeId member, std::string_view url);
  template <typename Predicate>
  void EraseIf(const Predicate& should_erase) {
    if (std::erase_if(urls_, [&](const auto& url) { return should_erase(url.first); }) > 0) {
      unsaved_ = true;
    }
  }
  // Returns an empty string if the member has no known URL.
  std::string Find(raft::NodeId member) const;

  // Returns the text for the file if a URL has changed since the last call.
  std::optional<std::string> TakeUnsaved();

 private:
  std::map<raft::NodeId, std::string> urls_;
  bool unsaved_ = false;
};

}  // namespace quorate::server
