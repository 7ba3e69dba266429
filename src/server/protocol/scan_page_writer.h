// Encodes a wire::ScanPage record by record, with one copy of each and no allocation for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "src/server/protocol/reply_body.h"

namespace quorate::storage {
struct RecordHead;
}

namespace quorate::server {

// Not thread-safe.
class ScanPageWriter {
 public:
  // The most bytes that an item needs besides its key and value.
  static constexpr std::size_t kItemOverhead = 80;

  // Call it before the first item. It also leaves room for the header of the reply.
  void Reserve(std::size_t bytes);
  // Omits a create_index, version, lease or deadline of 0.
  void Add(std::string_view key, const storage::RecordHead& head, std::string_view value);
  void AddPrefix(std::string_view prefix);
  void SetResume(std::string_view key);
  std::size_t bytes() const { return body_.empty() ? 0 : body_.size() - headroom_; }
  // Returns the encoded page. A TTL must be current when the page is sent, so `remaining_ttl`
  // converts the deadlines only now. A `cursor` of 0 marks the last page.
  ReplyBody Finish(std::uint64_t count, std::uint64_t cursor,
                   const std::function<std::uint64_t(std::uint64_t)>& remaining_ttl) &&;

 private:
  struct PendingTtl {
    std::size_t offset;
    std::uint64_t deadline_us;
  };

  std::string body_;
  std::size_t headroom_ = 0;  // at the start of body_
  std::vector<PendingTtl> ttls_;
};

}  // namespace quorate::server
