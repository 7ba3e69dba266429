// Finds out whether an HTTP/1.x client that waits for a reply has closed its connection.
//
// A client that has only shut down its sending side looks the same, and still expects the reply.
// Only one that has left answers data with a reset. The probe therefore sends the first byte of the
// reply early, which is the same in every reply.
#pragma once

#include <poll.h>

#include <boost/system/error_code.hpp>
#include <cstddef>
#include <utility>

#include "client/tls/stream.h"

namespace quorate::server {

class DepartureProbe {
 public:
  // No part of the reply may have been written. The reset of a distant client takes a round trip,
  // so only a later call sees it.
  bool HasLeft(tls::Stream& stream) {
    if (sent_bytes_ == 0) {
      if (!HasEvent(stream, POLLRDHUP)) return false;
      boost::system::error_code ignored;  // a reset is visible below
      sent_bytes_ = stream.write_some("H", 1, ignored);
    }
    return HasEvent(stream, POLLHUP);
  }

  // Returns the number of bytes that the reply must omit, and prepares for the next request.
  std::size_t TakeSentBytes() { return std::exchange(sent_bytes_, 0); }

 private:
  // poll() also reports a reset, whichever event it is asked for.
  static bool HasEvent(tls::Stream& stream, short event) {
    pollfd socket{.fd = stream.socket().native_handle(), .events = event, .revents = 0};
    return ::poll(&socket, 1, 0) > 0;
  }

  std::size_t sent_bytes_ = 0;
};

}  // namespace quorate::server
