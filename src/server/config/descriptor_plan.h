// Divides the open file limit. A node that cannot open its next file must exit, so connections
// leave descriptors for files, peers and probes.
#pragma once

#include <cstddef>

namespace quorate::server {

class Logger;
struct ServerOptions;

// Raises the soft limit to the hard one, and returns it.
std::size_t RaiseFileLimit();

// Lowers the limits in `options` until they fit, and logs each change.
void FitToFileLimit(std::size_t descriptors, ServerOptions& options, const Logger& log);

}  // namespace quorate::server
