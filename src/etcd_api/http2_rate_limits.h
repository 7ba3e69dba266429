// Raises nghttp2's limits against floods, which ordinary gRPC clients exceed. The etcd port and the
// relay of `quorate test` share them, so that the relay never closes what a node would keep open.
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <initializer_list>

// Each limit exists only in the releases that have its function. Distributions have added these to
// older releases, so the version does not tell.
// NOLINTBEGIN(readability-redundant-declaration)
extern "C" {
[[gnu::weak]] void nghttp2_option_set_stream_reset_rate_limit(nghttp2_option* option,
                                                              std::uint64_t burst,
                                                              std::uint64_t rate);
[[gnu::weak]] void nghttp2_option_set_glitch_rate_limit(nghttp2_option* option, std::uint64_t burst,
                                                        std::uint64_t rate);
}
// NOLINTEND(readability-redundant-declaration)

namespace quorate {

// By default, nghttp2 closes a connection above 33 resets or "glitches" a second. Every cancelled
// call is a reset. In 1.67 and 1.68, every DATA frame that follows a call's rejection is a glitch.
inline void RaiseHttp2RateLimits(nghttp2_option* options) {
  // This is more than the calls, or the frames of 16 KiB, that one thread can handle.
  constexpr std::uint64_t kPerSecond = 100'000;
  for (const auto set_limit :
       {nghttp2_option_set_stream_reset_rate_limit, nghttp2_option_set_glitch_rate_limit}) {
    if (set_limit != nullptr) set_limit(options, kPerSecond, kPerSecond);
  }
}

}  // namespace quorate
