// Formats the pages of a range read as one line of JSON per key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "quorate/read.h"
#include "src/gateway/message/message.h"
#include "src/http_api/parsing/parameters.h"

namespace quorate::http_api {

inline constexpr std::string_view kNdjson = "application/x-ndjson";

// The last line of a complete reply, if the caller asks for it. `next` is the bound of the keys
// that the limit excluded.
std::string EndMarker(std::uint64_t count, const std::optional<std::string>& next = {});
// The size of a page's lines, unless they need escapes.
std::size_t EstimateLines(const ScanPage& page);

// A copy formats the next page in the same way.
class ScanLines {
 public:
  explicit ScanLines(const Parameters& parameters)
      : keys_only_(parameters.keys_only),
        count_only_(parameters.count),
        descending_(parameters.descending),
        end_marker_(parameters.end_marker),
        limit_(parameters.limit) {}

  // `count` is the number of keys up to the end of this page.
  HttpChunk Format(const ScanPage& page, std::uint64_t count);
  // The status is already sent, so the last line reports the error.
  HttpChunk Format(const Error& error) const;

 private:
  bool ReachedLimit() const { return limit_ > 0 && seen_ == limit_; }

  bool keys_only_;
  bool count_only_;
  bool descending_;
  bool end_marker_;
  std::uint64_t limit_;     // 0 means no limit
  std::uint64_t seen_ = 0;  // keys so far
  std::string key_at_limit_;
  std::string_view held_back_;  // the end of the previous chunk's last line
};

}  // namespace quorate::http_api
