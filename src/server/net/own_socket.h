// Recognizes the connections that this process has opened to itself.
#pragma once

#include "client/tls/stream.h"

namespace quorate::server {

// Whether the other end of `accepted` is a socket of this process. For a connection from this
// machine, it may take one system call per file descriptor.
bool IsFromThisProcess(const tls::Stream::Socket& accepted);

}  // namespace quorate::server
