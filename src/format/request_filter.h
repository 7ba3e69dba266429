// Selects the records of a node's "requests" document. `quorate trace` sends it to each node.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

// A record holds only this much of its key, so a longer prefix is compared up to this length.
inline constexpr std::size_t kTracedKeyBytes = 32;

// Empty fields select everything.
struct RequestFilter {
  std::string id{};  // a request ID or a trace ID. It excludes the other fields
  std::string user{};
  std::string key_prefix{};
  std::chrono::microseconds min_duration{0};

  bool operator==(const RequestFilter&) const = default;
};

// "requests", "requests/ID", or "requests?MICROSECONDS:USER:PREFIX" with the last two in Base64.
std::string DocumentNameOf(const RequestFilter& filter);
// Returns nullopt if `name` is not that of a "requests" document.
std::optional<RequestFilter> ParseRequestFilter(std::string_view name);

}  // namespace quorate
