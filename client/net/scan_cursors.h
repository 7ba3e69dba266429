// The open scans of one connection.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>

#include "quorate/token.h"

namespace quorate::internal {

// Gives each page a Cursor::id, which is valid until the page is delivered.
class ScanCursors {
 public:
  struct Page {
    std::uint64_t id_at_node = 0;
    Token seen_before{};      // by the client, when the scan began
    bool unanswered = false;  // it was requested, and the node may have moved past it
    std::chrono::steady_clock::time_point last_used = std::chrono::steady_clock::now();
  };

  // IDs are unique in the process, so that no client accepts the cursor of another one.
  std::uint64_t Add(const Page& page) {
    static std::atomic<std::uint64_t> last_id{0};
    std::erase_if(pages_, [&](const auto& entry) {
      return page.last_used - entry.second.last_used > kAbandonedAfter;
    });
    return pages_.emplace(++last_id, page).first->first;
  }
  void Remove(std::uint64_t id) { pages_.erase(id); }

  // Returns null if the page was delivered or abandoned.
  const Page* Find(std::uint64_t id) const {
    const auto found = pages_.find(id);
    return found == pages_.end() ? nullptr : &found->second;
  }
  // The page must exist.
  const Page& OnRequested(std::uint64_t id) {
    Page& page = pages_.at(id);
    page.unanswered = true;
    page.last_used = std::chrono::steady_clock::now();
    return page;
  }
  void OnRejected(std::uint64_t id) {
    if (const auto found = pages_.find(id); found != pages_.end()) found->second.unanswered = false;
  }

  // Nobody will read the page that this request asked for.
  void OnAbandoned(std::uint64_t frame_id) { abandoned_.insert(frame_id); }
  // Returns true, once, for the reply to such a request.
  bool TakeAbandoned(std::uint64_t frame_id) { return abandoned_.erase(frame_id) > 0; }

 private:
  // Well above the 30 s for which a node keeps an unused cursor.
  static constexpr std::chrono::minutes kAbandonedAfter{2};

  std::map<std::uint64_t, Page> pages_;
  std::set<std::uint64_t> abandoned_;
};

}  // namespace quorate::internal
