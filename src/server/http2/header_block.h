// The header fields of one HTTP/2 request, in one buffer.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "src/gateway/message/message.h"

namespace quorate::server {

class HeaderBlock {
 public:
  // Returns false, and adds nothing, if the field makes the request malformed. Unlike libnghttp2,
  // it accepts any text as :authority, where etcd's Go client 3.5.0 sends its list of endpoints.
  bool Add(std::string_view name, std::string_view value);
  void Clear();

  // Whether the block has the pseudo-headers that a request needs.
  bool is_request() const;

  // The size as SETTINGS_MAX_HEADER_LIST_SIZE defines it.
  std::size_t size() const { return text_.size() + fields_ * (kFieldOverhead - 2); }

  // Sets the method, target and headers, as views of this block. :authority becomes Host.
  void Describe(HttpRequest& request) const;

 private:
  static constexpr std::size_t kFieldOverhead = 32;

  std::string text_;  // each name and each value, followed by a line break
  std::size_t fields_ = 0;
  unsigned pseudo_headers_ = 0;  // one bit for each that was added
};

}  // namespace quorate::server
